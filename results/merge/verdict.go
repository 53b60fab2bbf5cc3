package merge

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
)

// classify sets the verdicts of a merged run, which are never better than any driver's.
func classify(r *results.Run, drivers []results.Run, path results.Path, plan results.Plan) {
	r.Verdict, r.Reasons = verdictOf(*r, drivers, path, plan, results.SpanJob)
	r.AcquireVerdict, r.AcquireReasons = verdictOf(*r, drivers, path, plan, results.SpanAcquire)
}

func verdictOf(r results.Run, drivers []results.Run, path results.Path, plan results.Plan,
	span results.SpanName) (results.Verdict, []string) {
	verdict, reasons := analysis.Classify(r, path, plan, span)
	var named []string // these come first, because a summary shows only one reason
	for _, v := range []results.Verdict{results.Invalid, results.Saturated, results.Failing} {
		reason := driverReason(drivers, span, v)
		if reason == "" {
			continue
		}
		named = append(named, reason)
		if v == results.Invalid || verdict == results.Valid {
			verdict = v
		}
	}
	return verdict, slices.Insert(reasons, 0, named...)
}

// driverReason lists the drivers with verdict v and quotes the reason of the first.
func driverReason(drivers []results.Run, span results.SpanName, v results.Verdict) string {
	var numbers []string
	example := -1
	for i, part := range drivers {
		if verdict, _ := part.VerdictOf(span); verdict != v {
			continue
		}
		numbers = append(numbers, fmt.Sprint(i+1))
		if example < 0 {
			example = i
		}
	}
	if example < 0 {
		return ""
	}
	_, reasons := drivers[example].VerdictOf(span)
	return fmt.Sprintf("%s drivers %s; driver %d: %s", v, strings.Join(numbers, ", "), example+1,
		strings.Join(reasons, "; "))
}
