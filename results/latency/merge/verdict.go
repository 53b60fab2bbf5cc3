package merge

import (
	"slices"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// classify sets the verdicts of a merged run, which are never better than any driver's.
func classify(r *latency.Round, drivers []latency.Round, entry latency.Entry, plan latency.Plan) {
	r.Verdict, r.Reasons = verdictOf(*r, drivers, entry, plan, latency.SpanJob)
	r.AcquireVerdict, r.AcquireReasons = verdictOf(*r, drivers, entry, plan, latency.SpanAcquire)
	for i, part := range drivers {
		if part.Verdict == r.Verdict && r.Verdict != latency.Valid {
			r.VerdictDrivers = append(r.VerdictDrivers, i+1)
		}
	}
}

func verdictOf(r latency.Round, drivers []latency.Round, entry latency.Entry, plan latency.Plan,
	span latency.SpanName) (latency.Verdict, []latency.Reason) {
	severity := []latency.Verdict{latency.Valid, latency.Failing, latency.Saturated, latency.Invalid}
	verdict, reasons := analysis.Classify(r, entry, plan, span)
	for _, part := range drivers {
		if v, why := part.VerdictOf(span); slices.Index(severity, v) > slices.Index(severity, verdict) {
			verdict, reasons = v, why
		}
	}
	return verdict, reasons
}
