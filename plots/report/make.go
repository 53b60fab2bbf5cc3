package report

import (
	"cmp"
	"slices"

	"lockcost/results"
	"lockcost/results/analysis"
)

const defaultTitle = "What it costs to make our Redis lock safe"

// Make computes the report. The trials of all directories are combined, but each run
// stays a comparison of its own.
func Make(sources []Source, o Options) *Report {
	r := &Report{
		Schema: Schema, Title: cmp.Or(o.Title, defaultTitle), Sources: sources,
		RatePerS: o.RatePerS, HoldNS: int64(cmp.Or(o.Hold, DefaultHold)),
	}
	var failovers []*results.Failover
	for i := range r.Sources {
		s := &r.Sources[i]
		s.Number = i + 1
		switch {
		case s.run != nil:
			r.RatePerS = cmp.Or(r.RatePerS, s.run.Plan.RatePerS)
			r.Runs = append(r.Runs, costsOf(*s))
		case s.capacity != nil && len(s.capacity.Down) == 0:
			r.Limits = append(r.Limits, s.capacity.Limits...)
		case s.failover != nil:
			failovers = append(failovers, s.failover)
		}
	}
	for _, p := range r.measuredPaths() {
		row := Path{Safety: analysis.SafetyOf(p.Name(), failovers...), lockless: p.Lockless()}
		if o.Describe != nil {
			row.Summary, row.SchemaChange = o.Describe(row.Path)
		}
		r.Paths = append(r.Paths, row)
	}
	r.Crashes = analysis.Crashes(failovers...)
	r.Estimate = analysis.EstimateCrash(r.Crashes, r.RatePerS, r.HoldNS)
	// Only the core scenarios are the same for all paths.
	r.Blockages = slices.DeleteFunc(analysis.Blockages(failovers...), func(b analysis.Blockage) bool { return !b.Core })
	r.Sizings = r.sizings()
	r.Missing = r.missing()
	r.Advice.InDatabase = r.adviseInDatabase()
	r.Advice.Outside = r.adviseOutside(r.Advice.InDatabase.Paths)
	return r
}

// measuredPaths returns each path of the directories once, without the controls. The
// baseline comes first, then the others by kind and name.
func (r *Report) measuredPaths() []results.Path {
	var all []results.Path
	for _, s := range r.Sources {
		for _, p := range s.paths() {
			if !p.Control && !slices.ContainsFunc(all, func(o results.Path) bool { return o.Name() == p.Name() }) {
				all = append(all, p)
			}
		}
	}
	rank := func(p results.Path) int {
		if p.IsBaseline() {
			return -1
		}
		return p.Kind.Rank()
	}
	slices.SortFunc(all, func(a, b results.Path) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Name(), b.Name()))
	})
	return all
}

// path returns the row of a path that the report has.
func (r *Report) path(name string) Path {
	return r.Paths[slices.IndexFunc(r.Paths, func(p Path) bool { return p.Path == name })]
}

// names returns the names of the paths that match.
func (r *Report) names(match func(Path) bool) (names []string) {
	for _, p := range r.Paths {
		if match(p) {
			names = append(names, p.Path)
		}
	}
	return names
}
