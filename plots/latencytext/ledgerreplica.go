package latencytext

import (
	"strings"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// replicaPrice says what a synchronous replica of the ledger adds to each path, or returns "" if none was measured.
func replicaPrice(t latency.Table) string {
	var prices []string
	for _, e := range t.Replicated.Subjects() {
		if price := analysis.PriceOfReplica(t, e.Name()); price != nil {
			prices = append(prices, e.Name()+" "+units.Millis(price.AddedNS(), 2)+" ms")
		}
	}
	if prices == nil {
		return unpriced(t)
	}
	return text.JoinNonEmpty(" ",
		"The wait for the ledger's replica adds to the P50 of a job with synced commits: "+strings.Join(prices, ", ")+".",
		unpriced(t))
}

// UnpricedReplica names the paths for which the price of the ledger's replica is inconclusive, or returns "".
func UnpricedReplica(r *latency.Record) string {
	tables := latency.Tables(r.Entries)
	if len(tables) == 0 {
		return ""
	}
	return unpriced(tables[0]) // only the first network has synced commits
}

func unpriced(t latency.Table) string {
	var paths []string
	for _, e := range t.Replicated.Subjects() {
		if analysis.PriceOfReplica(t, e.Name()) == nil {
			paths = append(paths, e.Name())
		}
	}
	if paths == nil {
		return ""
	}
	return "What the ledger's replica adds to " + text.List(paths, "and") +
		" is inconclusive, because this machine or its disk was too busy."
}
