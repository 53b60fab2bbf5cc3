package drill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/internal/client"
	"lockcost/env/poll"
	"lockcost/results"
)

const (
	healthInterval = 100 * time.Millisecond
	// toleratedFailures is the share of a path's acquires that may fail in a healthy
	// period. Without it, an occasional slow WAIT would prolong the drill to its timeout.
	toleratedFailures = 0.005
)

// checkBaseline returns an error if the baseline is so unhealthy that a failover would be wasted.
// Managed services limit how many failovers a user may trigger.
func (d *drill) checkBaseline(ctx context.Context) error {
	if len(d.observer.Changes()) > 0 {
		return errors.New("the primary changed, or the endpoint leads to several primaries")
	}
	if err := d.observer.Rejected(); err != nil {
		return err
	}
	for _, p := range d.paths {
		if err := p.baselineError(); err != nil {
			return err
		}
		seen, err := d.seesLocks(ctx, p)
		if err != nil {
			return fmt.Errorf("path %s: looking for its locks: %w", p.Label(), err)
		}
		p.unseen = !seen
		if p.unseen {
			d.warnf("This Redis does not have the locks of %s under the requested keys. The drill can find lost locks, "+
				"but if there are none it will be inconclusive.", p.Label())
		}
	}
	return nil
}

// snapshot is the state of the service at one time.
type snapshot struct {
	ns      int64
	changes []results.PrimaryChange
	counts  []counts // by path
}

func (d *drill) snapshot() snapshot {
	s := snapshot{ns: d.clock.Now(), changes: d.observer.Changes()}
	for _, p := range d.paths {
		s.counts = append(s.counts, p.counts())
	}
	return s
}

// disturbance returns why the service was not healthy between two snapshots, or "".
func (d *drill) disturbance(from, to snapshot) string {
	if len(to.changes) > len(from.changes) {
		return "the primary changed"
	}
	if err := d.observer.Rejected(); err != nil {
		return err.Error()
	}
	tolerated := int64(toleratedFailures * d.plan.Rate * d.plan.Settle.Seconds())
	for i, p := range d.paths {
		if to.counts[i].failed-from.counts[i].failed > tolerated {
			return "acquires of " + p.Label() + " are failing"
		}
	}
	if slices.ContainsFunc(to.changes, func(c results.PrimaryChange) bool { return c.DemotedNS == 0 }) {
		return "the old primary has not been demoted"
	}
	for i := range d.paths {
		if to.counts[i].lost > from.counts[i].lost {
			return "locks were lost"
		}
	}
	return ""
}

// awaitRecovery waits until the service has been healthy for Plan.Settle after a failover or a loss of
// locks, and returns when that period began. It returns 0 if ctx ends first. A trigger that is still
// running prolongs the wait, because it may cause further failovers.
func (d *drill) awaitRecovery(ctx context.Context, t *trigger) (recoveredNS int64) {
	since := d.snapshot()
	reported := map[string]bool{}
	triggerRunning := t != nil
	var reminder <-chan time.Time
	for poll.Sleep(ctx, healthInterval) == nil {
		running, failed := t.state()
		if triggerRunning && !running {
			d.logf("trigger: %v", t) // show the output, since redis-cli without -e exits with 0 after an error reply
			reminder = time.After(d.plan.Settle)
		}
		triggerRunning = running

		now := d.snapshot()
		if reason := d.disturbance(since, now); reason != "" {
			since = now
			d.record.Disturbance = reason
			if !reported[reason] {
				d.logf("%.1f s: %s", d.clock.Since(d.record.TriggerNS).Seconds(), reason)
			}
			reported[reason] = true
		}
		// A call to a cloud provider's API returns long before the failover begins, so keep waiting after the trigger
		// has succeeded. A lost lock does end the wait, because no later failover could change the verdict.
		lost := slices.ContainsFunc(now.counts, func(c counts) bool { return c.lost > 0 })
		over := len(now.changes) > 0 || failed || lost || !d.record.Observable && len(reported) > 0
		if !over {
			d.remind(reminder)
		}
		recoveredNS = 0
		if over && d.clock.Since(since.ns) >= d.plan.Settle && granting(since, now) {
			recoveredNS = since.ns
			if !running {
				break
			}
		}
	}
	return recoveredNS
}

// remind says what the drill is waiting for, if that is due. A trigger may have hit another server, or none.
func (d *drill) remind(due <-chan time.Time) {
	select {
	case <-due:
		d.warnf("Redis has not failed over in the %v since the trigger ended. The drill waits for that, and not for the "+
			"database, until --timeout %v is over. Ctrl-C ends it, and keeps the results.", d.plan.Settle, d.plan.Timeout)
	default:
	}
}

// granting reports whether every path was granted a lock between two snapshots.
func granting(from, to snapshot) bool {
	return slices.EqualFunc(from.counts, to.counts, func(a, b counts) bool { return b.granted > a.granted })
}

// seesLocks reports whether the Redis under test has the newest lock that a path holds. If not, the path may be
// a custom client that is configured for another server, and it would survive any failover of this one.
func (d *drill) seesLocks(ctx context.Context, p *pathRun) (found bool, err error) {
	err = poll.Until(ctx, d.plan.OpTimeout, func() error {
		held := p.traffic.Held(d.clock.Now())
		if len(held) == 0 {
			return errors.New("no lock is held")
		}
		order := slices.Max(held)
		if found, err = p.HasLock(ctx, d.stack, d.settings, client.Key(p.prefix, order)); found || err != nil {
			return err
		}
		return experiment.ErrorIf(!slices.Contains(p.traffic.Held(d.clock.Now()), order), "the lock was released meanwhile")
	})
	return found, err
}
