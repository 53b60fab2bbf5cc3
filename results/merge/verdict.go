package merge

import (
	"slices"

	"lockcost/results"
	"lockcost/results/analysis"
)

// classify sets the verdicts of a merged run, which are never better than any driver's.
func classify(r *results.Run, drivers []results.Run, path results.Path, plan results.Plan) {
	r.Verdict, r.Reasons = verdictOf(*r, drivers, path, plan, results.SpanJob)
	r.AcquireVerdict, r.AcquireReasons = verdictOf(*r, drivers, path, plan, results.SpanAcquire)
	for i, part := range drivers {
		if part.Verdict == r.Verdict && r.Verdict != results.Valid {
			r.VerdictDrivers = append(r.VerdictDrivers, i+1)
		}
	}
}

func verdictOf(r results.Run, drivers []results.Run, path results.Path, plan results.Plan,
	span results.SpanName) (results.Verdict, []results.Reason) {
	severity := []results.Verdict{results.Valid, results.Failing, results.Saturated, results.Invalid}
	verdict, reasons := analysis.Classify(r, path, plan, span)
	for _, part := range drivers {
		if v, why := part.VerdictOf(span); slices.Index(severity, v) > slices.Index(severity, verdict) {
			verdict, reasons = v, why
		}
	}
	return verdict, reasons
}
