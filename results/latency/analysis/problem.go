package analysis

import (
	"slices"

	"lockcost/results"
	"lockcost/results/latency"
)

// A Problem says why a metric of a path is not the latency of a system that keeps up with its load.
type Problem struct {
	Kind       ProblemKind
	Path       latency.Path
	Metric     latency.SpanName
	Bottleneck latency.Bottleneck // only if Kind is Overloaded
	Run        latency.Run        // a run that shows the problem, if Kind is Overloaded, Unaudited or InvalidRuns
	Needed     results.Percentile // only if Kind is TooFewSamples
}

// ProblemKind classifies a Problem.
type ProblemKind string

// The kinds of problems.
const (
	NotMeasured   ProblemKind = "not measured"
	Overloaded    ProblemKind = "overloaded"                  // the path did not keep up, or too many operations failed
	Unaudited     ProblemKind = "ledger not audited"          // see latency.Run.AuditFailure
	NoHeadroom    ProblemKind = "no headroom on this machine" // see Queued
	InvalidRuns   ProblemKind = "invalid rounds"              // the driver or a proxy spoiled too many samples
	TooFewSamples ProblemKind = "too few samples"
)

// IsResult reports whether the problem is a finding about the system, and not a flaw of the measurement. It is false
// for a nil Problem.
func (p *Problem) IsResult() bool { return p != nil && p.Kind == Overloaded && !p.Bottleneck.Local() }

// ProblemOf returns the problem of a summarized path's metric, or nil if it has none.
func ProblemOf(p latency.Path, metric latency.SpanName) *Problem {
	if problem := overload(p, metric); problem != nil {
		return problem
	}
	problem := &Problem{Path: p, Metric: metric, Needed: results.P99}
	if p.LedgerSync { // only the P50 is reported, and a slow disk may allow too few jobs for a P99
		problem.Needed = results.P50
	}
	outcomes := CountOutcomes(&p)
	tooFew := p.Summary[metric][problem.Needed].Samples == 0 || outcomes.Ratio(outcomes.Excluded) > maxExcludedRatio
	invalid := filter(counted(p), func(r latency.Run) bool { return r.Verdict == latency.Invalid })
	if waits := p.Summary[latency.SpanKeyWait]; waits != nil { // this span excludes no job
		tooFew, invalid, problem.Needed = waits[results.P99].Samples == 0, nil, results.P99
	}
	switch unaudited := filter(p.Usable(), func(r latency.Run) bool { return r.AuditFailure != "" }); {
	case len(p.Runs) == 0:
		problem.Kind = NotMeasured
	case metric == latency.SpanJob && unaudited != nil:
		problem.Kind, problem.Run = Unaudited, unaudited[0]
	case metric == latency.SpanJob && Queued(p):
		problem.Kind = NoHeadroom
	case tooFew && invalid != nil:
		problem.Kind, problem.Run = InvalidRuns, invalid[0]
	case tooFew:
		problem.Kind = TooFewSamples
	default:
		return nil
	}
	return problem
}

// Problems returns the problems of summarized paths, at most one for each path and network. Those of the acquire come
// first, because they recur in the job.
func Problems(paths []latency.Path) (all []*Problem) {
	for _, metric := range latency.Metrics {
		for _, p := range paths {
			listed := slices.ContainsFunc(all, func(other *Problem) bool { return other.Path.Label() == p.Label() })
			if p.Control || !p.Measures(metric) || listed {
				continue
			}
			if problem := ProblemOf(p, metric); problem != nil {
				all = append(all, problem)
			}
		}
	}
	return all
}

func filter(runs []latency.Run, keep func(latency.Run) bool) (kept []latency.Run) {
	for _, run := range runs {
		if keep(run) {
			kept = append(kept, run)
		}
	}
	return kept
}
