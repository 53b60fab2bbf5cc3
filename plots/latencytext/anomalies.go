package latencytext

import (
	"fmt"
	"slices"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/units"
)

// Anomalies describes wrong data and lost locks, the worst first. The text has no final period, and is
// "" if there are none.
func Anomalies(all []latency.Anomaly) string {
	describe := func(kind latency.AnomalyKind, format, noun string) string {
		var count int64
		var paths, causes []string
		for _, a := range all {
			if a.Kind == kind {
				count += a.Count
				paths = append(paths, a.Paths...)
				causes = append(causes, a.Cause)
			}
		}
		if count == 0 {
			return ""
		}
		slices.Sort(paths)
		slices.Sort(causes)
		found := fmt.Sprintf(format, units.Count(int(count), noun)) + " (" + text.List(slices.Compact(paths), "and") + ")"
		return text.JoinNonEmpty(", because ", found, text.JoinNonEmpty(" and ", slices.Compact(causes)...))
	}
	wrong := text.JoinNonEmpty("; ",
		describe(latency.DuplicateCharge, "%s charged more than once", "order"),
		describe(latency.LostUpdate, "%s of an account lost", "update"),
		describe(latency.MissingCharge, "%s missing from the ledger", "acknowledged charge"))
	lost := describe(latency.LostLock, "%s lost before the release", "lock")
	switch {
	case wrong != "":
		return "WRONG DATA: " + text.JoinNonEmpty("; ", wrong, lost)
	case lost != "":
		return "LOST LOCKS: " + lost
	}
	return ""
}

// anomalySection is the first section of a summary. It is empty if all is well.
func anomalySection(all []latency.Anomaly, e results.Environment) text.Section {
	if len(all) == 0 {
		return text.Section{Lead: text.Incidents(e)}
	}
	return text.Section{Lead: append([]string{Anomalies(all) + "."}, text.Incidents(e)...)}
}
