package report

import (
	"cmp"
	"slices"

	"lockcost/results"
	"lockcost/results/analysis"
)

const defaultTitle = "What it costs to make our Redis lock safe"

// Make computes the report. The trials of all directories with the same topology are
// combined, but each run stays a comparison of its own.
func Make(sources []Source, o Options) *Report {
	var cluster, others []Source
	for i := range sources {
		sources[i].Number = i + 1
		switch s := sources[i]; {
		case s.run == nil && s.capacity == nil && s.failover == nil: // nothing to combine
		case s.onCluster():
			cluster = append(cluster, s)
		default:
			others = append(others, s)
		}
	}
	if others == nil {
		others, cluster = cluster, nil
	}
	r := combine(others, cluster, o)
	r.Sources = sources
	for _, s := range sources {
		if s.drill != nil {
			r.Drills = append(r.Drills, drillOf(s))
		}
	}
	return r
}

// combine computes the report for sources of one topology, and Report.Cluster for the others.
func combine(sources, cluster []Source, o Options) *Report {
	r := &Report{Schema: Schema, Title: cmp.Or(o.Title, defaultTitle), combined: sources}
	if cluster != nil {
		r.Cluster = combine(cluster, nil, o)
	}
	var failovers []*results.Failover
	for _, s := range sources {
		switch {
		case s.run != nil:
			r.Runs = append(r.Runs, costsOf(s))
		case s.capacity != nil:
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
	r.Blockages = analysis.Blockages(failovers...)
	r.Missing = r.missing()
	r.Advice.InDatabase = r.adviseInDatabase()
	r.Advice.Outside = r.adviseOutside()
	return r
}

// measuredPaths returns each path of the directories once, without the controls. The
// baseline comes first, then the others by kind and name.
func (r *Report) measuredPaths() []results.Path {
	var all []results.Path
	for _, s := range r.combined {
		for _, p := range s.paths() {
			if !p.Control && !slices.ContainsFunc(all, func(o results.Path) bool { return o.Name() == p.Name() }) {
				all = append(all, p)
			}
		}
	}
	rank := func(p results.Path) int {
		if p.Name() == plainLock {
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

func (r *Report) onCluster() bool { return slices.ContainsFunc(r.combined, Source.onCluster) }

// ledgers returns the distinct ledger products of the sources.
func (r *Report) ledgers() (names []string) {
	for _, s := range r.combined {
		if name := s.environment().Ledger(); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
