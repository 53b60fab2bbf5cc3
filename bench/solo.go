package bench

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/workloads"
)

const (
	minSolo = 500 * time.Millisecond
	maxSolo = 5 * time.Second
	// soloAttempts is how often a path may try to sustain the rate: one stall fails an
	// attempt.
	soloAttempts = 3
	// maxHalvings limits how far the job's rate is lowered.
	maxHalvings = 6
)

// planComparisons decides what to measure for the planned conditions, and returns the entries.
//
// Short slices would hide that a path cannot sustain the rate, so each path first runs
// alone. If the servers sustain its lock but not its job, there are two comparisons: the
// acquire at the full rate, and the job at a rate that they do sustain.
func planComparisons(ctx context.Context, t *Testbed, full results.Conditions) ([]results.Path, error) {
	if t.plan.Shard.Count > 0 { // drivers cannot agree on another rate
		return t.Entries(full), nil
	}
	jobs, err := MeasureSolo(ctx, t, full)
	if err != nil || !t.plan.Ledger || !slices.ContainsFunc(jobs, saturated) {
		return jobs, err
	}
	var locks []results.Path
	if !full.LedgerSync {
		lockOnly := full
		lockOnly.Effect = results.EffectNone
		locks, err = MeasureSolo(ctx, t, lockOnly)
	}
	ledgerBound := func(job results.Path) bool {
		return saturated(job) && !slices.ContainsFunc(locks, func(l results.Path) bool {
			return l.Name() == job.Name() && saturated(l)
		})
	}
	if err != nil || !slices.ContainsFunc(jobs, ledgerBound) {
		return jobs, err
	}
	lower := full
	for range maxHalvings {
		if lower.RatePerS /= 2; lower.RatePerS*t.plan.Duration.Seconds() < 1 {
			break
		}
		slower, err := MeasureSolo(ctx, t, lower)
		if err != nil || !slices.ContainsFunc(slower, ledgerBound) {
			return append(locks, slower...), err
		}
	}
	return jobs, nil
}

// MeasureSolo returns the entries for the conditions, each with its solo run.
func MeasureSolo(ctx context.Context, t *Testbed, c results.Conditions) ([]results.Path, error) {
	total := time.Duration(t.plan.Rounds) * t.plan.Duration
	length := min(max(total/10, minSolo), maxSolo)
	entries := t.Entries(c)
	for i := range entries {
		entry := &entries[i]
		if entry.Control {
			continue
		}
		attempts := soloAttempts
		if slices.ContainsFunc(entries[:i], saturated) {
			attempts-- // an overload is likely, and each try is slow
		}
		s := Schedule{Paths: []workloads.Path{t.Path(*entry)}, Conditions: c, Duration: length}
		for range attempts {
			runs, err := t.Measure(ctx, s, func(Interval) {})
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return nil, err
			}
			if entry.Solo = &runs[0]; entry.Solo.Verdict == results.Valid {
				break
			}
		}
	}
	return entries, nil
}

// saturated reports whether the path did not sustain the rate alone. An overload that
// makes operations time out can also swamp the driver, and so invalidate the run.
func saturated(p results.Path) bool {
	return p.Solo != nil && (p.Solo.Verdict == results.Saturated || p.Solo.Verdict == results.Invalid &&
		p.Solo.Censored() > 0)
}
