package cost

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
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

// planRates returns the rate of the conditions, or one for each utilization of the plan.
func planRates(ctx context.Context, t *Testbed, c results.Conditions) (rates []float64, err error) {
	if t.plan.Utilizations == nil {
		return []float64{c.RatePerS}, nil
	}
	const jobs, minRate = 100, 50
	c.RatePerS, _ = t.plan.rateRange()
	c.RatePerS = max(c.RatePerS, minRate)
	s := Schedule{Paths: t.Paths[:1], Conditions: c, Duration: time.Duration(jobs / c.RatePerS * float64(time.Second))}
	runs, err := t.Measure(ctx, s, func(experiment.Interval) {})
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	job, _ := runs[0].Spans[results.SpanJob].At(results.P50) // one stall would double a mean
	acquire, _ := runs[0].Spans[results.SpanAcquire].At(results.P50)
	service := max(time.Duration(job-acquire), t.plan.Hold, 100*time.Microsecond)
	for _, utilization := range t.plan.Utilizations {
		rate := t.plan.rateFor(utilization, service)
		digits := math.Pow(10, 1-math.Floor(math.Log10(rate))) // two significant ones
		rates = append(rates, math.Round(rate*digits)/digits)
	}
	return rates, nil
}

// planComparison returns the entries to measure for the planned conditions.
//
// Short slices would hide that a path cannot sustain the rate, so each path first runs
// alone, without hot keys. If the ledger cannot keep up, all paths are compared at a rate at which it can.
func planComparison(ctx context.Context, t *Testbed, c results.Conditions) ([]results.Path, error) {
	if t.plan.Shard.Count > 0 { // drivers cannot agree on another rate
		return t.Entries(c), nil
	}
	planned, err := measureSolo(ctx, t, c)
	entries := planned
	for halvings := 0; err == nil && slices.ContainsFunc(entries, ledgerBound); halvings++ {
		if c.RatePerS /= 2; halvings == maxHalvings || c.RatePerS*t.plan.Duration.Seconds() < 1 {
			return planned, nil
		}
		entries, err = measureSolo(ctx, t, c)
	}
	return entries, err
}

// ledgerBound reports whether the path did not sustain the rate because of the ledger.
func ledgerBound(p results.Path) bool {
	return saturated(p) && p.Effect == results.EffectCharge && (p.Solo.AcquireVerdict == results.Valid ||
		p.Solo.Spans[results.SpanEffect].MeanNS > p.Solo.Spans[results.SpanAcquireService].MeanNS)
}

// measureSolo returns the entries for the conditions, each with its solo run.
func measureSolo(ctx context.Context, t *Testbed, c results.Conditions) ([]results.Path, error) {
	total := time.Duration(t.plan.Rounds) * t.plan.Duration
	length := min(max(total/10, minSolo), maxSolo)
	if t.plan.Keys > 0 { // the rounds are long enough to show an overload
		length = min(length, time.Second)
	}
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
			runs, err := t.Measure(ctx, s, func(experiment.Interval) {})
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
