// Package merge combines the records of a sharded run.
package merge

import (
	"os"
	"slices"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/hlog"
	"lockcost/results/store"
)

// Merge sums the shards' counts and histograms and saves the result in dst, as if one driver had generated the
// load.
//
// If it fails, Merge removes the logs that it wrote.
func (s Shards) Merge(dst *store.Dir[results.Record]) (_ *results.Record, err error) {
	first := s[0].Record
	defer func() {
		for _, p := range first.Paths {
			if err != nil {
				_ = os.Remove(dst.Path(p.FileName()))
			}
		}
	}()
	merged := &results.Record{Schema: results.Schema, StartedAt: first.StartedAt, EndedAt: first.EndedAt,
		Driver: first.Driver, Plan: first.Plan, Environment: s.environment()}
	merged.Plan.Shard = 0
	merged.Plan.Workers *= len(s)
	for _, r := range s {
		merged.Anomalies = append(merged.Anomalies, r.Anomalies...)
		if r.StartedAt.Before(merged.StartedAt) {
			merged.StartedAt = r.StartedAt
		}
		if r.EndedAt.After(merged.EndedAt) {
			merged.EndedAt = r.EndedAt
		}
	}
	for i := range first.Paths {
		path, err := s.mergePath(i, merged, dst.Name())
		if err != nil {
			return nil, err
		}
		merged.Paths = append(merged.Paths, path)
	}
	// The drivers cannot agree on repeating a round, but a disturbed one can still be left out.
	for _, c := range results.Comparisons(merged.Paths) {
		analysis.SelectRounds(c, merged.Plan.Rounds)
	}
	if err := analysis.Summarize(merged.Paths); err != nil {
		return nil, err
	}
	return merged, dst.Save(merged)
}

// mergePath merges the runs of path i and writes its interval log into dir.
func (s Shards) mergePath(i int, merged *results.Record, dir string) (results.Path, error) {
	path := s[0].Paths[i]
	log, err := s.mergeLogs(i)
	if err != nil {
		return path, err
	}
	path.Runs = nil
	for n := range merged.Plan.Rounds {
		runs := make([]results.Run, len(s))
		for j, r := range s {
			runs[j] = r.Paths[i].Runs[n]
		}
		intervals := slices.DeleteFunc(slices.Clone(log), func(i hlog.Interval) bool { return i.Round != runs[0].Round })
		run, err := mergeRuns(runs, intervals)
		if err != nil {
			return path, err
		}
		classify(&run, runs, path, merged.Plan)
		if err := writeLog(dir, path, run, intervals); err != nil {
			return path, err
		}
		path.Runs = append(path.Runs, run)
	}
	return path, nil
}

// environment returns the environment of the first driver, with the notes and incidents of all.
func (s Shards) environment() results.Environment {
	e := s[0].Environment
	e.Notes, e.Incidents = nil, nil
	for _, r := range s {
		e.Incidents = append(e.Incidents, r.Environment.Incidents...)
		for _, note := range r.Environment.Notes {
			if !slices.Contains(e.Notes, note) {
				e.Notes = append(e.Notes, note)
			}
		}
	}
	return e
}
