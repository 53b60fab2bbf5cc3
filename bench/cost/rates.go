package cost

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/workloads"
)

const (
	minSolo = 500 * time.Millisecond
	maxSolo = 5 * time.Second
	// soloAttempts is how many times trySolo may measure a path at one rate. A single stall can make an attempt
	// fail.
	soloAttempts = 3
	// maxDisturbedSolos is how many attempts of all paths together are not counted because the machine was disturbed.
	maxDisturbedSolos = 8
	// maxHalvings limits how far the job's rate is lowered.
	maxHalvings = 6
)

// minLoweredRate is below LowRate, because a VM that loses much of its time to steal can queue even there. It still
// yields enough jobs for a P99.
const minLoweredRate = 100

// MaxSyncedRate is the highest rate, in jobs per second, that is used while the ledger syncs its commits (see
// Plan.LedgerSync).
const MaxSyncedRate = 250

// On a slow disk, the rate with synced commits is halved until the disk is idle half of the time, but not below
// minSyncedRate.
const (
	minSyncedRate      = 25
	maxDiskUtilization = 0.5
)

// planEntries chooses the rates, and returns an entry for each path under each of the conditions to measure
// (see Testbed.Entries). They are in the order in which they will be measured.
func planEntries(ctx context.Context, t *Testbed) (all []results.Path, err error) {
	var planned []results.Conditions
	for _, network := range t.plan.Networks() {
		planned = append(planned, t.plan.Conditions(network))
	}
	// Measure with synced commits last, because the disk writes can disturb whatever follows.
	if t.plan.LedgerSync {
		synced := planned[0]
		synced.LedgerSync = true
		if t.plan.Keys == 0 {
			synced.RatePerS = min(synced.RatePerS, MaxSyncedRate)
		}
		planned = append(planned, synced)
	}
	for _, c := range planned {
		rates, err := planRates(ctx, t, c)
		if err != nil {
			return nil, err
		}
		for _, rate := range rates {
			c.RatePerS = rate
			entries, err := planComparisons(ctx, t, c)
			if err != nil {
				return nil, err
			}
			// Two rates may have been lowered to the same one.
			if !slices.ContainsFunc(all, func(p results.Path) bool { return p.Conditions == entries[0].Conditions }) {
				all = append(all, entries...)
			}
		}
	}
	return all, nil
}

// planRates returns the rates to measure under the conditions. That is just c.RatePerS, unless the plan has
// Utilizations. In that case, planRates measures how long a job of the first path holds its lock, and derives a
// rate for each utilization.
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
	job, _ := runs[0].Spans[results.SpanJob].At(results.P50) // use medians, because one stall could double a mean
	acquire, _ := runs[0].Spans[results.SpanAcquire].At(results.P50)
	service := max(time.Duration(job-acquire), t.plan.Hold, 100*time.Microsecond)
	for _, utilization := range t.plan.Utilizations {
		rate := t.plan.rateFor(utilization, service)
		digits := math.Pow(10, 1-math.Floor(math.Log10(rate))) // round to two significant digits
		rates = append(rates, math.Round(rate*digits)/digits)
	}
	return rates, nil
}

// planComparisons returns the entries to measure for the planned conditions. If the rate of whole jobs has to
// be lowered, or if the jobs would delay each other's acquires, they are preceded by entries that measure only the
// acquire, at the planned rate and without the ledger.
func planComparisons(ctx context.Context, t *Testbed, c results.Conditions) ([]results.Path, error) {
	if t.plan.Share.Count > 0 { // all drivers must follow the same plan
		return t.Entries(c), nil
	}
	jobs, err := chooseRate(ctx, t, c)
	if err != nil || c.LedgerSync || t.plan.Keys > 0 || t.plan.OneRate {
		return jobs, err
	}
	if jobs[0].RatePerS == c.RatePerS && !ledgerDelaysAcquire(t, c) {
		return jobs, nil
	}
	if i := slices.IndexFunc(t.Paths, isSubject); i >= 0 && t.Paths[i].NeedsLedger() {
		return jobs, nil // the first path, with which the others are compared, cannot run without the ledger
	}
	c.Effect = results.EffectNone
	acquires := t.Entries(c)
	// A path that keeps up with whole jobs also keeps up with their acquires.
	if jobs[0].RatePerS < c.RatePerS || slices.ContainsFunc(jobs, rateTooHigh) {
		acquires, _, err = trySolo(ctx, t, c, true)
	}
	for i, job := range jobs {
		jobs[i].JobOnly = slices.ContainsFunc(acquires, func(p results.Path) bool { return p.Name() == job.Name() })
	}
	return append(acquires, jobs...), err
}

// ledgerDelaysAcquire reports whether an acquire may arrive while the ledger works on the job before it, on the only
// CPU that the servers have. How often it does depends on the speed of the machine, which drifts from minute to minute.
// The P99 of the acquire would follow that drift, and a path with a longer job would seem to have a slower lock.
func ledgerDelaysAcquire(t *Testbed, c results.Conditions) bool {
	const maxSharedRate = 500 // a job takes up to 1.5 ms on a slow VM, so it ends before the next one is due
	return t.stack.Owned && len(t.Environment.Placement.ServerCPUs) == 1 &&
		c.Effect == results.EffectCharge && c.RatePerS > maxSharedRate
}

// chooseRate halves the rate of a job until it is not too high for any path, and returns the
// entries at that rate.
func chooseRate(ctx context.Context, t *Testbed, c results.Conditions) ([]results.Path, error) {
	fixed := c.Effect != results.EffectCharge
	if t.plan.JobRate > 0 {
		c.RatePerS, fixed = t.plan.JobRate, true
	}
	for halvings := 0; ; halvings++ {
		last := fixed || halvings == maxHalvings || c.RatePerS/2*t.plan.Duration.Seconds() < 1
		entries, ok, err := trySolo(ctx, t, c, last)
		if ok || err != nil {
			return entries, err
		}
		c.RatePerS /= 2
	}
}

// trySolo runs each path alone and without hot keys, stores that run in the Solo field of its entry, and
// returns the entries. The paths run alone because taking turns in short slices would hide that one of them
// cannot keep up. Unless last is set, trySolo stops and returns false at the first path for which the rate is
// too high.
func trySolo(ctx context.Context, t *Testbed, c results.Conditions, last bool) (_ []results.Path, ok bool, _ error) {
	total := time.Duration(t.plan.Rounds) * t.plan.Duration
	length := min(max(total/10, minSolo), maxSolo)
	if t.plan.Keys > 0 { // with hot keys, the rounds themselves are long enough to show an overload
		length = min(length, time.Second)
	}
	entries := t.Entries(c)
	for i := range entries {
		entry := &entries[i]
		if entry.Control {
			continue
		}
		entry.NeedsHeadroom = t.stack.Owned && t.plan.Keys == 0 && c.Effect == results.EffectCharge
		s := Schedule{Paths: []workloads.Path{t.Path(*entry)}, Conditions: c, Duration: length}
		for attempts := 1; ; attempts++ {
			runs, err := t.Measure(ctx, s, func(experiment.Interval) {})
			if err = cmp.Or(err, ctx.Err()); err != nil {
				return nil, false, err
			}
			entry.Solo = &runs[0]
			entry.Solo.Disturbance = analysis.Disturbance(runs[0])
			if entry.Solo.Verdict == results.Valid && !rateTooHigh(*entry) {
				break
			}
			if entry.Solo.Disturbance != "" && t.disturbedSolos < maxDisturbedSolos {
				t.disturbedSolos++
				attempts--
			}
			if attempts == soloAttempts {
				break
			}
		}
		if !last && rateTooHigh(*entry) {
			return nil, false, nil
		}
	}
	return entries, true, nil
}

// rateTooHigh reports whether the rate has to be lowered, judging by the run in which the path was measured
// alone (see trySolo).
func rateTooHigh(p results.Path) bool {
	switch {
	// On the user's servers, lower the rate only if the ledger is the bottleneck. If the lock is, that is a
	// result to report.
	case analysis.Saturated(p):
		return p.NeedsHeadroom || p.Solo.AcquireVerdict == results.Valid ||
			p.Solo.Spans[results.SpanEffect].MeanNS > p.Solo.Spans[results.SpanAcquireService].MeanNS
	case !p.NeedsHeadroom:
		return false
	// Judge a synced ledger by how busy its disk is, because group commit keeps the queue short even if the
	// disk is never idle.
	case p.LedgerSync:
		return p.RatePerS/2 >= minSyncedRate && p.RatePerS*analysis.ServiceTime(p).Seconds() > maxDiskUtilization
	}
	return p.RatePerS/2 >= LowRate && analysis.NearLimit(p)
}

// jobsQueue reports whether the job of a comparison has to be measured again at a lower rate, because this machine
// has become too slow for the rate that chooseRate found.
func (p Plan) jobsQueue(c results.Comparison) bool {
	lowest := float64(minLoweredRate)
	if c.LedgerSync {
		lowest = minSyncedRate
	}
	if p.JobRate > 0 || c.RatePerS/2 < lowest || c.Paths[0].JobQueued {
		return false
	}
	return slices.ContainsFunc(c.Subjects(), func(entry *results.Path) bool { return analysis.Queued(*entry) != "" })
}

// lowerJobRate returns the paths with new entries after those of c, which measure its job at half the rate. The
// entries of c still measure the acquire.
func lowerJobRate(paths []results.Path, c results.Comparison) []results.Path {
	var lowered []results.Path
	for _, p := range c.Paths {
		entry := *p
		entry.RatePerS /= 2
		entry.JobOnly, entry.Runs, entry.Discarded = !c.LedgerSync, []results.Run{}, nil
		lowered = append(lowered, entry)
		p.JobQueued = true
	}
	first := slices.IndexFunc(paths, func(p results.Path) bool { return p.Conditions == c.Conditions })
	return slices.Insert(paths, first+len(c.Paths), lowered...)
}
