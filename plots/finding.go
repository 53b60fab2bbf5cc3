package plots

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// maxClause is the length in bytes beyond which a title counts paths instead of listing them.
const maxClause = 150

// label returns the label of a path. One with a pool of its own keeps its name, which says so.
func (s *runPlotter) label(e *latency.Entry) text.Label {
	form := s.record.Plan.Form(e.Name())
	if form.Pool != "" {
		return text.Label{Name: e.Name()}
	}
	return text.LabelOf(e.Name(), form, s.record.Plan.Wait())
}

// findings returns a title that says which paths of a table did not keep up, and what the others cost. Beside the
// recommended design, the ledger's other remedies are in the caption. That also says what a cheaper form gives up.
func (s *runPlotter) findings(t latency.Table) (title string, caption []string) {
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
	if v.ReplicaNagle {
		where += " with a slow replica"
	}
	overloads, late := s.overloads(v), ""
	if inJob := s.overloads(job); overloads == "" && inJob != "" {
		late = inJob + " at " + job.rate()
	}

	// The acquire alone would make the paths that do their work in the ledger look free.
	median := series{t.Job, latency.SpanJob, results.P50, ""}
	sql, how := median, "With the SQL"
	synced := series{t.Synced, latency.SpanJob, results.P50, ""}
	unknown := func(e *latency.Entry) bool { return s.guardsOnly(e) && !synced.known(e) }
	if synced.Entries != nil && !slices.ContainsFunc(synced.Entries, unknown) {
		sql, how = synced, "With fsync at "+synced.rate()
	}
	best := s.recommended(median)
	var inLock, inLedger pathRows
	for _, e := range rowPaths(v.Comparison)[1:] {
		if best != nil && e.Name() == best.Name() {
			continue
		}
		in, rows := v, &inLock
		if j := sql.Find(e.Name()); v.metric == latency.SpanAcquire && s.guardsOnly(e) && j != nil && sql.known(j) {
			in, rows, e = sql, &inLedger, j
		}
		if lesson := s.lesson(in, e); lesson != "" {
			caption = append(caption, lesson)
		} else if in.known(e) {
			*rows = append(*rows, e)
		}
	}
	inAcquire := text.JoinNonEmpty("; ", overloads, s.costs(v, inLock)+s.reconnected(t, inLock), late)
	title = where + ", " + cmp.Or(inAcquire, "the comparison is inconclusive")
	if best != nil {
		title += fmt.Sprintf(". The recommended payment intent adds %s to %s", s.added(median, best), median.percentile())
	}
	switch {
	case inLedger == nil:
	case best != nil:
		caption = slices.Insert(caption, 0, how+", "+s.costs(sql, inLedger)+".")
	default:
		title += ". " + how + ", " + s.costs(sql, inLedger)
	}
	return title, caption
}

// reconnected returns what some paths add after the replica has reconnected, as the end of the clause that gives their
// costs before. It returns "" if none of them was measured in that state.
func (s *runPlotter) reconnected(t latency.Table, paths pathRows) string {
	v := tailOf(t.Reconnected, latency.SpanAcquire)
	var costs []string
	for _, before := range paths {
		e := v.Find(before.Name())
		if e == nil {
			continue
		}
		cost := brief(latencytext.QuoteAdded(v.Comparison, e, v.metric, v.at))
		if len(paths) > 1 {
			cost += " for " + s.label(e).Phrase()
		}
		costs = append(costs, cost)
	}
	if costs == nil {
		return ""
	}
	when := " after a reconnection"
	if v.RatePerS != t.Acquire.RatePerS {
		when += ", at " + v.rate()
	}
	return " (" + text.List(costs, "and") + when + ")"
}

// added quotes the cost of a path, with the calls to the provider that it leaves out.
func (s *runPlotter) added(v series, e *latency.Entry) string {
	cost := brief(latencytext.QuoteCost(e.Cost[v.metric][v.at]))
	if v.metric != latency.SpanJob {
		return cost
	}
	return text.JoinNonEmpty(" ", cost, latencytext.UntimedCalls(s.record.Plan, e.Name()))
}

// guardsOnly reports whether a path differs from the baseline mainly in what it does in the ledger.
func (s *runPlotter) guardsOnly(e *latency.Entry) bool {
	form, base := s.record.Plan.Form(e.Name()), s.record.Plan.Form(latencytext.BaselineName(s.record))
	return form.Guard != base.Guard && form.LockAlone() == base.LockAlone()
}

// recommended returns the job of the recommended design if that has a known cost among other remedies, or else nil.
func (s *runPlotter) recommended(v series) *latency.Entry {
	if e := v.Find("intent"); e != nil && v.known(e) && len(v.Subjects()) > 2 {
		return e
	}
	return nil
}

// lesson returns a sentence about a path that is the cheaper form of another one in the series, or else "".
func (s *runPlotter) lesson(v series, e *latency.Entry) string {
	label := s.label(e)
	usual := func(other *latency.Entry) bool {
		return s.record.Plan.Form(other.Name()) == label.Usual && v.known(other)
	}
	inLedger := label.Usual.Guard != "" // the two forms then differ only in the job
	if label.Saves == "" || inLedger && v.metric != latency.SpanJob ||
		!v.known(e) || !slices.ContainsFunc(v.Entries, usual) {
		return ""
	}
	return fmt.Sprintf("%s saves %s, but %s.", text.Capitalize(label.Phrase()), label.Saves, label.GivesUp)
}

// percentile names what a series measures, such as "the lock's P99".
func (v series) percentile() string {
	if v.metric == latency.SpanJob {
		return "the job's " + v.at.Title()
	}
	return "the lock's " + v.at.Title()
}

// overloads returns a clause about the paths that are overloaded or failing, or "".
func (s *runPlotter) overloads(v series) string {
	var clauses []string
	for _, e := range v.Subjects() {
		if problem := analysis.ProblemOf(*e, v.metric); e.Measures(v.metric) && problem.IsResult() {
			clauses = append(clauses, s.label(e).Phrase()+" is "+latencytext.ProblemWord(problem))
		}
	}
	if len(clauses) > 1 && len(text.List(clauses, "and")) > maxClause/3 {
		return units.Count(len(clauses), "path") + " are overloaded or failing"
	}
	return text.List(clauses, "and")
}

// costs returns a clause about the costs of some paths, which must be known. Without any, it gives the first path's
// latency, or else "".
func (s *runPlotter) costs(v series, paths pathRows) string {
	base, what := rowPaths(v.Comparison)[0], v.percentile()
	if !base.Measures(v.metric) || analysis.ProblemOf(*base, v.metric) != nil {
		return ""
	}
	var clauses []string
	for _, e := range paths {
		clause := s.label(e).Phrase() + " " + s.added(v, e)
		if clauses == nil {
			clause = s.label(e).Phrase() + " adds " + s.added(v, e) + " to " + what
		}
		clauses = append(clauses, clause)
	}
	switch list := english.OxfordWordSeries(clauses, "and"); {
	case clauses == nil:
		return fmt.Sprintf("the %s of %s is %s",
			v.at.Title(), s.label(base).Phrase(), latencytext.QuoteLatency(base.Summary[v.metric][v.at]))
	case len(clauses) == 1 || len(list) <= maxClause:
		return list
	}
	highest := slices.MaxFunc(paths, func(a, b *latency.Entry) int {
		return cmp.Compare(quotedNS(a.Cost[v.metric][v.at]), quotedNS(b.Cost[v.metric][v.at]))
	})
	return fmt.Sprintf("the costliest of %d alternatives adds %s to %s", len(paths), s.added(v, highest), what)
}

// quotedNS returns the number that latencytext.QuoteCost gives for a cost that has an interval.
func quotedNS(c latency.Cost) int64 {
	if c.Resolved() {
		return c.DiffNS
	}
	return c.BoundNS()
}
