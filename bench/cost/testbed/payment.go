package testbed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockcost/results/latency"
	"lockcost/workloads"
	"lockcost/workloads/pool"
)

// A path that holds a connection to the ledger while it pays can need hundreds of times as many as the others. It gets
// its own verdict, and must cost no other path its own. So its job is skipped where it does not fit, and its entries
// are marked with latency.Entry.HeldNS.

// holdsConnection reports whether a job of the path keeps a connection to the ledger during a payment that takes time.
func (p Plan) holdsConnection(path workloads.Path) bool {
	return p.Ledger && p.Hold > 0 && path.Guard().HoldsTransaction
}

// unpaid returns the servers with pools that leave out the connections that a path holds while it pays.
func (s servers) unpaid(path workloads.Path) servers {
	if s.plan.holdsConnection(path) {
		s.plan.Hold, s.plan.HoldUnder = 0, nil
	}
	return s
}

// admitJobs finds the paths for whose payments the ledger has no room: see Demands.PaymentRate.
func (t *Testbed) admitJobs(ctx context.Context, d Demands) error {
	if d.PaymentRate == 0 {
		return nil
	}
	var admitted, skipped []workloads.Path
	var reasons []error
	for _, path := range t.Paths {
		switch refusal, err := t.tryJob(ctx, path, d.PaymentRate); {
		case err != nil:
			return err
		case refusal != nil:
			t.pools.Close() // this driver may have got its connections at the expense of another
			skipped, reasons = append(skipped, path), append(reasons, refusal)
		default:
			admitted = append(admitted, path)
		}
	}
	if skipped != nil && !slices.ContainsFunc(admitted, isSubject) {
		return fmt.Errorf("path %s holds a connection to the ledger while it pays: %w", skipped[0].Label(), reasons[0])
	}
	if !d.SkipJobs {
		return nil
	}
	t.Paths = admitted
	for i, path := range skipped {
		t.SkippedJobs = append(t.SkippedJobs, t.SkippedJob(path, d.PaymentRate, reasons[i]))
	}
	return nil
}

// tryJob returns a refusal if the ledger has no room for the payments of a path at a rate, on any network or for any
// driver. The drivers may share a proxy, so each keeps its pool until all have tried.
func (t *Testbed) tryJob(ctx context.Context, path workloads.Path, rate float64) (refusal, err error) {
	if !t.plan.holdsConnection(path) {
		return nil, nil
	}
	return t.plan.Share.Together(ctx, func() error {
		for _, network := range t.plan.Networks() {
			c := t.plan.Conditions(network)
			c.RatePerS = rate
			if err := t.CheckRoom(ctx, c, path); err != nil {
				return err
			}
		}
		return nil
	})
}

// SkippedJob returns the note for the record that the job of a path was not measured at a rate.
func (t *Testbed) SkippedJob(path workloads.Path, rate float64, reason error) latency.SkippedJob {
	job := latency.SkippedJob{Path: path.Label(), RatePerS: rate, Reason: reason.Error()}
	// The wait for a hot key depends on the whole job.
	if i := slices.IndexFunc(t.Paths, path.SameLock); i >= 0 && !path.NeedsLedger() && t.plan.Keys == 0 {
		job.LockOf = t.Paths[i].Label()
	}
	return job
}

// CheckRoom returns an error if a path would need too many connections. Those that it holds to the user's ledger are
// also opened, because the limit of a proxy cannot be read. That is done only once for the same conditions.
func (t *Testbed) CheckRoom(ctx context.Context, c latency.Conditions, path workloads.Path) error {
	err := t.checkDemands(c, path)
	if err != nil || t.Stack.Owned || c.Effect != latency.EffectCharge || !t.plan.holdsConnection(path) {
		return err
	}
	if _, tried := t.refusals[c]; !tried {
		t.refusals[c] = nil
		// Measure retries after any other error than a limit, and reports it. But if another driver has filled a proxy,
		// even the first login fails, which is no pool.ErrLimit.
		if open, err := t.open(ctx, c, path); err == nil {
			open.close()
		} else if errors.Is(err, pool.ErrLimit) || t.plan.Share.Count > 1 {
			t.refusals[c] = err
		}
	}
	return t.refusals[c]
}
