package text

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// Problems says which results of a summarized record are overloaded or inconclusive, or returns "" if none is.
func Problems(r *results.Record) string { return strings.Join(problemNotes(r), " ") }

// problemNotes explains the first problem of each kind, and names the other paths that have one like it.
func problemNotes(r *results.Record) (notes []string) {
	for problems := analysis.Problems(r.Paths); len(problems) > 0; {
		first := problems[0]
		var others []string
		problems = slices.DeleteFunc(problems[1:], func(p *analysis.Problem) bool {
			alike := p.Kind == first.Kind && p.Bottleneck == first.Bottleneck
			if alike && p.Path.Name() != first.Path.Name() && !slices.Contains(others, p.Path.Name()) {
				others = append(others, p.Path.Name())
			}
			return alike
		})
		note := fmt.Sprintf("The %s of %s%s is %s: %s.", first.Metric, first.Path.Name(),
			networkPhrase(r, first.Path.Network), ProblemWord(first), Explain(first))
		if first.Bottleneck == results.BottleneckPool && first.Path.Options["pool"] == "" && r.Plan.Pool == 0 {
			note += " lockcost chose that size; set another with --pool."
		}
		if others != nil {
			note += " The same goes for " + List(others, "and") + "."
		}
		notes = append(notes, note)
	}
	return notes
}

// ProblemWord returns "failing", "overloaded" or "inconclusive".
func ProblemWord(p *analysis.Problem) string {
	switch {
	case !p.IsResult():
		return inconclusive
	case p.Bottleneck == results.BottleneckErrors, p.Bottleneck == results.BottleneckReplica,
		p.Bottleneck == results.BottleneckFailover:
		return "failing"
	}
	return "overloaded"
}

// Explain puts a problem into a clause with its evidence.
func Explain(p *analysis.Problem) string {
	switch p.Kind {
	case analysis.Overloaded:
		return explainOverload(p)
	case analysis.Unaudited:
		return p.Run.AuditFailure
	case analysis.NoHeadroom:
		return explainQueue(p.Path)
	case analysis.InvalidRuns:
		return explainVerdict(p.Run, p.Metric)
	case analysis.TooFewSamples:
		return fmt.Sprintf("a %s needs %d samples, so raise --duration", p.Needed.Title(), results.MinSamples(p.Needed))
	}
	return "it was not measured"
}

func explainQueue(p results.Path) string {
	waits := analysis.QueueWaits(p)
	return fmt.Sprintf("this machine was so busy that jobs queued at the ledger for about %s in %d of %s",
		units.Duration(int64(analysis.Median(waits))), len(waits), units.Count(len(p.Usable()), "round"))
}

func explainOverload(p *analysis.Problem) string {
	run, failed := p.Run, units.Percent(analysis.FailedRatio(p.Path, p.Metric))
	lockCPU, _, ledgerCPU := analysis.CPUTimes(run)
	cpu := func(whose string, ns float64) string {
		text := fmt.Sprintf("%s CPU is the limit, because %s/s × %s needs %.2f CPUs",
			whose, units.Rate(run.RatePerS), units.Duration(int64(ns)), run.RatePerS*ns/1e9)
		if run.ServerCPUs > 0 {
			text += fmt.Sprintf(", and all servers share %d on this machine", run.ServerCPUs)
		} else {
			text += ", including the work for any other clients"
		}
		return text
	}
	switch p.Bottleneck {
	case results.BottleneckNoise:
		return "this machine was too disturbed to sustain the rate"
	case results.BottleneckPool:
		return "its pool is too small, because " + poolArithmetic(run)
	case results.BottleneckLockCPU:
		return cpu("the lock server's", lockCPU)
	case results.BottleneckLedgerCPU:
		return cpu("the ledger's", ledgerCPU)
	case results.BottleneckReplica:
		return "the replica did not acknowledge in time, and " + failed + " of the operations failed"
	case results.BottleneckErrors:
		return fmt.Sprintf("%s of the operations failed (%s)", failed, analysis.CountOutcomes(&p.Path).Kinds())
	case results.BottleneckFailover:
		return run.Failovers[0]
	case results.BottleneckKey:
		h := p.Path.HotKey
		return fmt.Sprintf("the key is the limit, because it serves at most %s jobs/s, and %s arrive",
			units.Rounded(h.LimitPerS), units.Rounded(h.Utilization*h.LimitPerS))
	case results.BottleneckDriver:
		return fmt.Sprintf("lockcost's load generator is the limit, with %s of its CPU and %s (%s)",
			units.Percent(min(run.Driver.CPUBusyRatio, 1)), units.Count(run.Driver.Workers, "worker"),
			explainVerdict(run, p.Metric))
	}
	return fmt.Sprintf("the %s did not keep up (%s)", p.Bottleneck, explainVerdict(run, p.Metric))
}

// poolArithmetic applies Little's law to the lock's pool. It prefers the fastest operation, which no noise has slowed.
func poolArithmetic(run results.Run) string {
	rate, stats := units.Rate(run.RatePerS), run.Driver
	pool := units.Count(stats.PoolSize, "connection")
	for _, ns := range []int64{stats.MinUseNS, stats.MeanUseNS} {
		if run.RatePerS*float64(ns)/1e9 > float64(stats.PoolSize) {
			return fmt.Sprintf("%s/s × %s needs more than %s", rate, units.Duration(ns), pool)
		}
	}
	return fmt.Sprintf("%s/s × %s leaves most operations waiting for its %s", rate, units.Duration(stats.MeanUseNS), pool)
}

// explainVerdict gives the main reason for the verdict of a run's span.
func explainVerdict(run results.Run, span results.SpanName) string {
	verdict, reasons := run.VerdictOf(span)
	text := "a round was " + string(verdict)
	if verdict == results.Saturated && slices.Contains(reasons, results.ReasonTimeouts) {
		text = explainReason(results.ReasonTimeouts, run, span)
	} else if len(reasons) > 0 {
		text = explainReason(reasons[0], run, span)
	}
	var drivers []string
	for _, number := range run.VerdictDrivers {
		drivers = append(drivers, fmt.Sprint("driver ", number))
	}
	return JoinNonEmpty(", ", text, clause("seen by", drivers))
}

func explainReason(reason results.Reason, run results.Run, span results.SpanName) string {
	stats := run.Driver
	failed, timedOut := run.FailedIn(span)
	share := func(n int64) string {
		return units.Int(n) + " of a round's " + units.Count(int(run.Offered), "operation")
	}
	achieved := fmt.Sprintf("%s/s of %s/s were achieved", units.Rate(run.AchievedPerS), units.Rate(run.RatePerS))
	switch reason {
	case results.ReasonProxy:
		return run.ProxyFault
	case results.ReasonOverflow:
		return fmt.Sprintf("%d samples were outside the histograms' range", stats.Overflow)
	case results.ReasonDriverStalls:
		return "stalls of the load generator spoiled " + share(stats.Excluded)
	case results.ReasonDriverLate:
		return achieved + ", although workers were idle"
	case results.ReasonBacklog:
		return achieved
	case results.ReasonTimeouts:
		return share(timedOut+run.Expired) + " timed out"
	case results.ReasonWorkers:
		return share(stats.Queued) + " waited for a worker"
	case results.ReasonRedisCPU:
		return "Redis was busy nearly all of the time"
	case results.ReasonPoolTooSmall, results.ReasonPoolWait:
		return poolArithmetic(run)
	case results.ReasonLedgerPoolWait:
		return "most jobs waited for lockcost's " + units.Count(stats.LedgerPoolSize, "connection") + " to the ledger"
	case results.ReasonUnreplicated:
		return "too few replicas acknowledged " + share(run.Unreplicated)
	}
	return share(failed-timedOut) + " failed"
}
