package page

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// providerKey ends the name of a path that sends the payment provider an idempotency key.
const providerKey = ":provider-key=yes"

// remedyNames returns what the page calls the paths, by their names without the option provider-key.
func (r review) remedyNames() map[string]string {
	names := map[string]string{
		"setnx":             "plain SETNX",
		"setnx-wait":        fmt.Sprint("SETNX + WAIT ", r.Service.WaitReplicas),
		"fencing":           "the fencing token",
		"idempotent":        "the idempotent insert",
		"setnx:guard=claim": "the expiring claim on the order before the payment",
		"conditional":       "the conditional UPDATE",
	}
	if !r.Service.DatabaseOnly && !r.Service.NoProviderKeys {
		names["conditional"] += " + idempotency key"
	}
	names["optimistic"] = names["conditional"] + ", without the lock"
	return names
}

func (r review) cost() text.Section {
	s := r.Service
	network := results.Network{ClientRTTNS: s.ClientRTTNS, ReplicaRTTNS: s.ReplicaRTTNS, LedgerRTTNS: s.LedgerRTTNS}
	section := text.Section{
		Title: "What each remedy costs",
		Lead: []string{fmt.Sprintf("The table shows what each remedy adds to a plain SET NX lock, %s. "+
			"Commands and commits are for each order.", r.injected(network))},
		Rows: [][]string{{"remedy", "still " + r.twice() + "?", "at P50", "at P99", "Redis commands", "commits"}},
		Notes: []string{
			fmt.Sprintf("The latencies were measured at %s orders a second, without the provider and its payment "+
				"intents. A range is the 95 %% confidence interval, and \"less than\" marks a difference that could not "+
				"be told from zero. The database did not fsync, so add our disk's fsync time for each extra commit.",
				units.Rate(r.CostRatePerS)),
		},
	}
	if slices.ContainsFunc(r.Remedies, func(remedy assessment.Remedy) bool { return remedy.Disturbed }) {
		section.Notes = append(section.Notes, "The test machine stayed busy, so the costs at P99 are probably too high.")
	} else if plain := r.Remedies[0]; plain.LeftOutRatio > 0.01 {
		section.Notes = append(section.Notes, "The costs leave out "+units.Percent(plain.LeftOutRatio)+
			" of the samples, which were taken while the test machine was disturbed.")
	}
	for _, remedy := range r.Remedies[1:] {
		path, keyed := strings.CutSuffix(remedy.Path, providerKey)
		name := strings.TrimPrefix(r.remedyNames()[path], "the ")
		if path == "setnx-wait" && r.Sweep.Plan.SharedConnection {
			name += ", pipelined on a pool of its own"
		}
		commands, commits := r.extraWork(remedy)
		if keyed && r.storesIntent() {
			commits++
		}
		section.Rows = append(section.Rows, []string{
			name, r.verdict(remedy), r.difference(remedy, results.P50), r.difference(remedy, results.P99),
			signed(commands), signed(commits),
		})
		if remedy.Problem != "" {
			section.Notes = append(section.Notes, name+": "+string(remedy.Problem)+".")
		}
	}
	return section
}

// verdict says whether a remedy stops the harm in the faults that it was tested with.
func (r review) verdict(remedy assessment.Remedy) string {
	switch classes := remedy.Safety.With(r.Service.Harms()[0]); {
	case classes != nil:
		return "yes, after " + nouns(classes, "or")
	case remedy.Safety.Trials == 0,
		remedy.Safety.Classes(func(c safety.Cell) bool { return c.Inconclusive }) != nil:
		return "inconclusive"
	}
	return "no"
}

// extraWork returns the Redis commands and the commits that a remedy adds to each order.
func (r review) extraWork(remedy assessment.Remedy) (commands, commits float64) {
	extra := func(count func(latency.Work) *float64) (perOrder float64) {
		if n := count(remedy.Work); n != nil {
			perOrder = math.Round(*n)
		}
		if n := count(r.Remedies[0].Work); n != nil {
			perOrder -= math.Round(*n)
		}
		return perOrder
	}
	// WAIT is sent together with SET, so RedisRoundTrips does not count it. ReplicaRoundTrips does.
	commands = extra(func(w latency.Work) *float64 { return w.RedisRoundTrips }) +
		extra(func(w latency.Work) *float64 { return w.ReplicaRoundTrips })
	return commands, extra(func(w latency.Work) *float64 { return w.Commits })
}

func (r review) conclusive(remedy assessment.Remedy) bool {
	return remedy.Problem == "" && r.Remedies[0].Problem == "" && remedy.Cost[results.P50].Interval != nil
}

// difference formats what a remedy adds to a percentile.
func (r review) difference(remedy assessment.Remedy, at results.Percentile) string {
	cost := remedy.Cost[at]
	if !r.conclusive(remedy) || cost.Interval == nil {
		return "inconclusive"
	}
	return latencytext.Cost(cost)
}

func signed(n float64) string {
	if n > 0 {
		return "+" + amount(n)
	}
	return amount(n)
}
