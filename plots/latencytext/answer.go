package latencytext

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// answer says what each path adds to the acquire's P99 on the first network, in each state of the replica.
// It returns "" if no such cost has a confidence interval.
func answer(r *latency.Record) string {
	groups := slices.DeleteFunc(metricGroups(r), func(g metricGroup) bool { return len(g.Subjects()) < 2 })
	if len(groups) == 0 {
		return ""
	}
	g := groups[0]
	rate := g.RateOf(g.metric)
	first := g.costs("At " + perSecond(rate) + amongLocks(rate, g.RatePerS) + networkPhrase(r, g.Network))
	if len(groups) == 1 || groups[1].state != AfterReconnection || first == "" {
		return first
	}
	after := text.Capitalize(AfterReconnection)
	if groups[1].RatePerS != g.RatePerS {
		after += ", at " + perSecond(groups[1].RatePerS)
	}
	return text.JoinNonEmpty(" ", first, groups[1].costs(after))
}

// costs returns a sentence that begins with the conditions, and says what each path adds to the baseline's P99.
func (g metricGroup) costs(conditions string) string {
	const at = results.P99
	var costs, unknown []string
	for _, e := range g.Subjects()[1:] {
		if cost := e.Cost[g.metric][at]; cost.Interval != nil && Comparable(g.Comparison, e, g.metric, at) {
			costs = append(costs, rowName(g.plan, e, g.metric)+" adds "+Cost(cost))
		} else if analysis.ProblemAt(*e, g.metric, at) == nil { // a problem has a sentence of its own
			unknown = append(unknown, e.Name())
		}
	}
	if costs == nil {
		return ""
	}
	costs[0] += fmt.Sprintf(" to the %s %s of %s", g.metric, at.Title(), g.Baseline().Name())
	sentence := conditions + ", " + english.OxfordWordSeries(costs, "and") + "."
	if unknown != nil {
		sentence += " The cost of " + text.List(unknown, "and") + " is unknown."
	}
	return sentence
}

// networkPhrase tells a network from the others of a record in few words, which begin with a space. It returns "" if
// there are no others, unless the network has Nagle's algorithm.
func networkPhrase(r *latency.Record, n results.Network) string {
	tables, plain := latency.Tables(r.Entries), results.Network{}
	switch {
	case len(tables) == 1 && n.ReplicaNagle:
		return " " + stateName(r.Plan, n)
	case n.ReplicaNagle:
	case len(tables) == 1:
		return ""
	case n == plain:
		return " on " + Network(r.Plan, plain)
	case len(tables) == 2 && (tables[0].Job.Network == plain || tables[1].Job.Network == plain):
		return " with the injected RTT"
	}
	return " with an " + Network(latency.Plan{Stack: latency.Stack{Networks: r.Plan.Networks}}, n)
}

// clause returns a verb with its objects, or "" if there are none.
func clause(verb string, objects []string) string {
	if len(objects) == 0 {
		return ""
	}
	return verb + " " + text.List(objects, "and")
}
