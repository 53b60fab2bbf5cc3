package text

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"lockcost/results"
)

// Differences returns the sentence that says which differences at P99 a summarized record resolves. It returns "" if
// none of them has a confidence interval.
func Differences(r *results.Record) string {
	tables := results.Tables(r.Paths)
	var clauses, unknown []string
	unresolved := false
	for _, t := range tables {
		var effects []string // in order of first appearance
		subjects := map[string][]string{}
		for _, name := range names(t.Job.Subjects()) {
			effect, open, missing := effectAtP99(t, name)
			if missing && !slices.Contains(unknown, name) {
				unknown = append(unknown, name)
			}
			if effect != "" && subjects[effect] == nil {
				effects = append(effects, effect)
			}
			subjects[effect], unresolved = append(subjects[effect], name), unresolved || open
		}
		for i, effect := range effects {
			effects[i] = List(subjects[effect], "and") + english.PluralWord(len(subjects[effect]), " is ", " are ") + effect
		}
		if effects != nil {
			clauses = append(clauses, networkPhrase(r.Plan, tables, t)+strings.Join(effects, ", and "))
		}
	}
	switch {
	case clauses == nil && !unresolved:
		return ""
	case clauses == nil && unknown == nil:
		return "At P99, this run cannot tell any path from " + BaselineName(r) + "."
	case unknown != nil:
		clauses = append(clauses, "a cost of "+List(unknown, "and")+" is unknown")
	}
	if unresolved {
		clauses = append(clauses, "every other difference is within the noise")
	}
	return "At P99, " + strings.Join(clauses, "; ") + "."
}

// effectAtP99 describes the resolved differences of a path, such as "slower in the acquire and the job", or returns ""
// if it has none. It also reports whether the path has a difference whose interval includes zero, and whether it
// lacks one that it should have.
func effectAtP99(t results.Table, name string) (effect string, unresolved, missing bool) {
	var slower, faster []string
	for _, metric := range results.Metrics {
		p := t.Of(metric).Find(name)
		if p == nil || p.Cost == nil || !p.Measures(metric) {
			continue
		}
		switch cost := p.Cost[metric][results.P99]; {
		case cost.Interval == nil, Incomparable(t, p, metric):
			missing = true
		case !cost.Resolved():
			unresolved = true
		case cost.DiffNS > 0:
			slower = append(slower, "the "+string(metric))
		default:
			faster = append(faster, "the "+string(metric))
		}
	}
	return JoinNonEmpty(" but ", clause("slower in", slower), clause("faster in", faster)), unresolved, missing
}

// networkPhrase tells one of the tables from the others in few words, which end in a space. It returns "" if there are
// no others.
func networkPhrase(plan results.Plan, tables []results.Table, t results.Table) string {
	plain := results.Network{}
	switch {
	case len(tables) == 1:
		return ""
	case t.Job.Network == plain:
		return "on " + Network(plan, plain) + " "
	case len(tables) == 2 && (tables[0].Job.Network == plain || tables[1].Job.Network == plain):
		return "with the injected RTT "
	}
	return "with " + Network(plan, t.Job.Network) + " "
}

// clause returns a verb with its objects, or "" if there are none.
func clause(verb string, objects []string) string {
	if len(objects) == 0 {
		return ""
	}
	return verb + " " + List(objects, "and")
}
