package plots

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// maxClause is the length in bytes beyond which a title counts paths instead of listing them.
const maxClause = 150

// label names a default path for a reader who does not know lockcost. Other paths keep their names, as do those with
// options, which may change what they send.
func (s *runPlotter) label(e *latency.Entry) string {
	return cmp.Or(map[string]string{
		"setnx":      "plain SETNX",
		"setnx-wait": fmt.Sprintf("SETNX + WAIT %d %d", s.record.Plan.WaitReplicas, s.record.Plan.WaitTimeoutNS/1e6),
		"fencing":    "fencing token",
		"idempotent": "idempotent insert",
	}[e.Name()], e.Name())
}

// finding says in a sentence which paths of a table did not keep up, and what the others cost.
func (s *runPlotter) finding(t latency.Table) string {
	v, job := tailOf(t.Acquire, latency.SpanAcquire), tailOf(t.Job, latency.SpanJob)
	if !rowPaths(t.Acquire)[0].Measures(v.metric) {
		v = job
	}
	where := "At " + v.rate()
	if n := v.Network; !s.record.Plan.External() && n.ClientRTTNS > 0 && n.ClientRTTNS == n.ReplicaRTTNS {
		where += fmt.Sprintf(" and %g ms RTT", float64(n.ClientRTTNS)/1e6)
	}
	if v.Entries[0].Disturbed(v.metric) {
		where += " on a busy machine"
	}
	overloads, late := s.overloads(v), ""
	if inJob := s.overloads(job); overloads == "" && inJob != "" {
		late = inJob + " at " + job.rate()
	}
	return where + ", " + cmp.Or(text.JoinNonEmpty("; ", overloads, s.costs(v), late), "the comparison is inconclusive")
}

// guardCosts returns a line about the paths that do their work in the ledger, or nil. The finding alone would make
// them look free.
func (s *runPlotter) guardCosts(t latency.Table) []string {
	v, how := series{t.Job, latency.SpanJob, results.P50, ""}, "With the SQL"
	if t.Synced.Entries != nil {
		v.Comparison, how = t.Synced, "With the SQL and its fsync"
	}
	base := v.Baseline()
	v.Entries = slices.DeleteFunc(v.Subjects(), func(e *latency.Entry) bool {
		return e != base && (e.Kind != results.KindGuarded || !v.known(e))
	})
	if len(v.Entries) < 2 || base.Lockless() {
		return nil
	}
	return []string{fmt.Sprintf("That is the lock alone. %s, %s.", how, s.costs(v))}
}

// overloads returns a clause about the paths that are overloaded or failing, or "".
func (s *runPlotter) overloads(v series) string {
	var clauses []string
	for _, e := range v.Subjects() {
		if problem := analysis.ProblemOf(*e, v.metric); e.Measures(v.metric) && problem.IsResult() {
			clauses = append(clauses, s.label(e)+" is "+latencytext.ProblemWord(problem))
		}
	}
	if len(clauses) > 1 && len(text.List(clauses, "and")) > maxClause/3 {
		return units.Count(len(clauses), "path") + " are overloaded or failing"
	}
	return text.List(clauses, "and")
}

// costs returns a clause about the known costs. Without any, it gives the first path's latency, or else "".
func (s *runPlotter) costs(v series) string {
	paths := rowPaths(v.Comparison)
	base, what := paths[0], "the lock's "+v.at.Title()
	if v.metric == latency.SpanJob {
		what = "the job's " + v.at.Title()
	}
	if !base.Measures(v.metric) || analysis.ProblemOf(*base, v.metric) != nil {
		return ""
	}
	var clauses []string
	var costs []latency.Cost
	for _, e := range paths[1:] {
		if cost := e.Cost[v.metric][v.at]; v.known(e) {
			clause := s.label(e) + " " + brief(latencytext.QuoteCost(cost))
			if costs == nil {
				clause = s.label(e) + " adds " + brief(latencytext.QuoteCost(cost)) + " to " + what
			}
			clauses, costs = append(clauses, clause), append(costs, cost)
		}
	}
	switch list := strings.Join(clauses, ", "); {
	case costs == nil:
		return fmt.Sprintf("the %s of %s is %s",
			v.at.Title(), s.label(base), latencytext.QuoteLatency(base.Summary[v.metric][v.at]))
	case len(costs) == 1 || len(list) <= maxClause:
		return list
	}
	highest := slices.MaxFunc(costs, func(a, b latency.Cost) int { return cmp.Compare(quotedNS(a), quotedNS(b)) })
	return fmt.Sprintf("the costliest of %d alternatives adds %s to %s", len(costs),
		brief(latencytext.QuoteCost(highest)), what)
}

// quotedNS returns the number that latencytext.QuoteCost gives for a cost that has an interval.
func quotedNS(c latency.Cost) int64 {
	if c.Resolved() {
		return c.DiffNS
	}
	return c.BoundNS()
}
