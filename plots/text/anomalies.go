package text

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/units"
)

// Anomalies describes wrong data and lost locks, the worst first. The text has no final period, and is
// "" if there are none.
func Anomalies(all []results.Anomaly) string {
	describe := func(kind results.AnomalyKind, format, noun string) string {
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
		found := fmt.Sprintf(format, units.Count(int(count), noun)) + " (" + List(slices.Compact(paths), "and") + ")"
		return JoinNonEmpty(", because ", found, JoinNonEmpty(" and ", slices.Compact(causes)...))
	}
	wrong := JoinNonEmpty("; ",
		describe(results.DuplicateCharge, "%s charged more than once", "order"),
		describe(results.LostUpdate, "%s of an account lost", "update"),
		describe(results.MissingCharge, "%s missing from the ledger", "acknowledged charge"))
	lost := describe(results.LostLock, "%s lost before the release", "lock")
	switch {
	case wrong != "":
		return "WRONG DATA: " + JoinNonEmpty("; ", wrong, lost)
	case lost != "":
		return "LOST LOCKS: " + lost
	}
	return ""
}

// anomalySection is the first section of a summary. It is empty if all is well.
func anomalySection(all []results.Anomaly, e results.Environment) Section {
	if len(all) == 0 {
		return Section{Lead: incidents(e)}
	}
	return Section{Lead: append([]string{Anomalies(all) + "."}, incidents(e)...)}
}

// incidents returns what happened to the servers, as sentences.
func incidents(e results.Environment) (sentences []string) {
	for _, s := range e.Incidents {
		sentences = append(sentences, strings.ToUpper(s[:1])+strings.ReplaceAll(s[1:], "\n", "; ")+".")
	}
	return sentences
}
