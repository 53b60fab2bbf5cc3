// Package merge combines the records of a distributed run.
package merge

import (
	"os"
	"slices"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/quiet"
	"lockcost/results/store"
)

// Merge sums the drivers' counts and histograms and saves the result in dst, as if one driver had generated the
// load.
//
// The record is marked as interrupted if rounds are missing. If it fails, Merge removes the logs that it wrote.
func (d Drivers) Merge(dst *store.Dir[latency.Record]) (_ *latency.Record, err error) {
	first := d[0].Record
	defer func() {
		for _, e := range first.Entries {
			if err != nil {
				_ = os.Remove(dst.Path(e.FileName()))
			}
		}
	}()
	merged := &latency.Record{Schema: latency.Schema, StartedAt: first.StartedAt, EndedAt: first.EndedAt,
		Driver: first.Driver, Plan: first.Plan, Environment: d.environment(), SkippedJobs: first.SkippedJobs}
	merged.Plan.Driver = 0
	merged.Plan.Workers *= len(d)
	for _, r := range d {
		merged.Anomalies = append(merged.Anomalies, r.Anomalies...)
		if r.StartedAt.Before(merged.StartedAt) {
			merged.StartedAt = r.StartedAt
		}
		if r.EndedAt.After(merged.EndedAt) {
			merged.EndedAt = r.EndedAt
		}
	}
	for i := range first.Entries {
		entry, err := d.mergePath(i, merged, dst.Name())
		if err != nil {
			return nil, err
		}
		merged.Entries = append(merged.Entries, entry)
		merged.Interrupted = merged.Interrupted || len(entry.Rounds) < merged.Plan.Rounds
	}
	if err := analysis.SummarizeRecord(merged); err != nil {
		return nil, err
	}
	return merged, dst.Save(merged)
}

// mergePath merges the rounds of path i and writes its interval log into dir.
func (d Drivers) mergePath(i int, merged *latency.Record, dir string) (latency.Entry, error) {
	entry := d[0].Entries[i]
	if len(entry.Rounds) == 0 { // the run has ended before this path's turn, so it may have no log
		return entry, nil
	}
	log, err := d.mergeLogs(i)
	if err != nil {
		return entry, err
	}
	entry.Rounds = nil
	for n := range d[0].Entries[i].Rounds {
		rounds := make([]latency.Round, len(d))
		for j, r := range d {
			rounds[j] = r.Entries[i].Rounds[n]
		}
		intervals := slices.DeleteFunc(slices.Clone(log), func(i hlog.Interval) bool { return i.Round != rounds[0].Number })
		round, err := mergeRounds(rounds, intervals)
		if err != nil {
			return entry, err
		}
		round.Disturbance = quiet.Disturbance(round.Noise)
		classify(&round, rounds, entry, merged.Plan)
		if err := writeLog(dir, entry, round, intervals); err != nil {
			return entry, err
		}
		entry.Rounds = append(entry.Rounds, round)
	}
	return entry, nil
}

// environment returns the environment of the first driver, with the notes, incidents and reports of all.
func (d Drivers) environment() results.Environment {
	e := d[0].Environment
	e.Notes, e.Incidents, e.Reports = nil, nil, nil
	for _, r := range d {
		e.Incidents = appendNew(e.Incidents, r.Environment.Incidents)
		e.Reports.Merge(r.Environment.Reports...)
		e.Notes = appendNew(e.Notes, r.Environment.Notes)
	}
	return e
}

// appendNew appends those of the values that list does not have yet.
func appendNew(list, values []string) []string {
	for _, value := range values {
		if !slices.Contains(list, value) {
			list = append(list, value)
		}
	}
	return list
}
