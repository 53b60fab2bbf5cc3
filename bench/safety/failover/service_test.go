package failover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/poll"
	"lockcost/results/assessment"
	"lockcost/results/safety"
)

// serviceTrial runs a service's traffic through an event. It accepts an inconclusive trial, since the
// faults at the provider make jobs fail on purpose.
func serviceTrial(
	t *testing.T, common *sharedServers, s Scenario, service safety.Application,
) (safety.Scenario, *outcome) {
	t.Helper()
	p := newPlan(t, func(p *Plan) {
		p.Service, p.TTL = &service, time.Duration(service.TTLNS)
		if s.Class == safety.ClassPlannedFailover {
			p.Sentinels = 1 // so that both clients learn of it at the same moment
		}
	})
	c := p.cell(s, findPath(t, service.Path))
	o, err := runAttempt(t, c, common, parallelTrials/3)
	if err != nil {
		t.Fatal(err)
	}
	entry := c.entry()
	entry.Runs = []safety.Trial{o.trial}
	return entry, o
}

// harmed counts the orders that were charged twice, and those that were paid but not recorded.
func harmed(o *outcome) (twice, unrecorded float64) {
	for order, payments := range o.ops.Header.Payments {
		switch {
		case payments > 1:
			twice++
		case payments == 1 && o.ops.Header.Charges[order] == 0:
			unrecorded++
		}
	}
	return twice, unrecorded
}

// unprotected returns a design whose safeguards do not survive a lost lock.
func unprotected(s safety.Application) assessment.Design {
	d := assessment.Design{Locks: true, LeaseNS: s.TTLNS, ProviderKey: strings.Contains(s.Path, "provider-key")}
	d.Safety.Cells = map[safety.FaultClass]safety.Cell{}
	for _, class := range safety.FaultClasses {
		d.Safety.Cells[class] = safety.Cell{Harms: []safety.Event{safety.ChargedTwice}, Tested: true}
	}
	return d
}

// withAnnouncement returns the planned failover of a review. Running it sets *ns to the time from the promotion until
// Sentinel announces the new primary, which does not depend on the clients.
func withAnnouncement(ns *int64) Scenario {
	s := ServiceScenarios()[1]
	s.After = []step{awaitWrite(replicas), func(ctx context.Context, t *trial) error {
		var g errgroup.Group
		g.Go(func() error {
			return poll.Until(ctx, envtest.Timeout, func() error {
				*ns = int64(t.clock.Since(t.evidence.FirstWriteNS))
				return experiment.ErrorIf(replicated(t).Promoted() == nil, "no announcement")
			})
		})
		return errors.Join(timeSwitch(ctx, t), g.Wait())
	}}
	return s
}

// A review derives the length of a planned failover from the locks that the old primary grants.
func TestService_TimesPlannedFailover(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	probe := safety.Application{Path: "setnx", TTLNS: 30e9, Traffic: ProbeTraffic(safety.Traffic{HoldNS: 40e6}, 120)}
	var want int64
	_, o := serviceTrial(t, newShared(t, ""), withAnnouncement(&want), probe)
	if got := o.trial.Times[safety.OldPrimary]; got == 0 || got > 2*want || want > 2*got {
		t.Errorf("the old primary granted locks for %v, but Sentinel announced the new one after %v",
			time.Duration(got), time.Duration(want))
	}
}

// Each formula of a review is within a factor of two of what real trials count. The times in a formula come from the
// same trial, because no two failovers take equally long.
func TestService_Formulas(t *testing.T) {
	envtest.Long(t)
	envtest.Weekly(t)
	envtest.Idle(t)
	const rate, ms = 120, int64(time.Millisecond)
	service := func(ttl, hold int64, retries int, delay int64) safety.Application {
		return safety.Application{Path: "setnx", TTLNS: ttl * ms, Traffic: safety.Traffic{
			RatePerS: rate, HoldNS: hold * ms, Retries: retries, RetryDelayNS: delay * ms,
		}}
	}
	duplicated, lagging := service(30_000, 500, 0, 0), service(30_000, 6000, 1, 5000)
	duplicated.DuplicateRatio, duplicated.DuplicateGapNS = 1, 300*ms
	lagging.ReplicaRTTNS, lagging.ReplicationLagNS = 500*ms, 250*ms

	keyed := service(30_000, 1000, 1, 500)
	keyed.Path = "conditional:provider-key=yes"

	// Retries that counted from the first request would all come during this payment.
	inProcess := service(30_000, 2000, 2, 500)
	inProcess.InProcessRetries = true

	// These three hit only the first of the two clients. To the servers, a client that is cut off from
	// both the provider and Redis is as good as dead.
	crash, planned := ServiceScenarios()[0], ServiceScenarios()[1]
	none := Scenario{Needs: crash.Needs}
	proxied := none
	proxied.Needs.ProviderProxy = true
	reset, kill, loseReplies := proxied, proxied, proxied
	cut := env.RouteState{Cut: true}
	reset.Fault = []step{setProxy(cut), heal}
	kill.Fault = []step{network(cut, firstClient, lockNodes), setProxy(cut), wait(1500 * time.Millisecond), heal}
	loseReplies.Fault = []step{setProxy(env.RouteState{HoldReplies: true}), wait(time.Second), setProxy(cut), heal}
	// The formula is for one in a million of a day's replies, and the fault loses half of a second's.
	lostShare := 0.5 / (assessment.Day.Seconds() / 1e6)

	common := newShared(t, "")
	for name, c := range map[string]struct {
		cause    assessment.Cause
		scenario Scenario
		service  safety.Application
		share    float64
	}{
		"planned failover, duplicates":  {assessment.CausePlannedFailover, planned, duplicated, 1},
		"planned failover, retries":     {assessment.CausePlannedFailover, planned, service(30_000, 2500, 1, 2000), 1},
		"crash":                         {assessment.CauseCrash, crash, lagging, 1},
		"reset":                         {assessment.CauseReset, reset, service(30_000, 1000, 1, 1500), 0.5},
		"reset, in-process retries":     {assessment.CauseReset, reset, inProcess, 0.5},
		"reset, with a key":             {assessment.CauseReset, reset, keyed, 0.5},
		"kill, retries end before TTL":  {assessment.CauseKill, kill, service(30_000, 1000, 1, 2000), 0.5},
		"kill, retries outlast the TTL": {assessment.CauseKill, kill, service(3000, 1000, 2, 2000), 0.5},
		"short lease":                   {assessment.CauseShortLease, none, service(1000, 2000, 1, 1500), 0},
		"lost reply":                    {assessment.CauseReplyLost, loseReplies, service(30_000, 40, 1, 2000), lostShare},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var announced int64
			if c.cause == assessment.CausePlannedFailover {
				c.scenario = withAnnouncement(&announced)
			}
			entry, o := serviceTrial(t, common, c.scenario, c.service)
			times := assessment.FailoverTimesOf([]safety.Scenario{entry})
			if announced > 0 { // only the traffic of a probe lets the trial itself time a planned failover
				times = assessment.FailoverTimes{PlannedFailovers: 1, OldPrimaryNS: announced}
			}
			risks := assessment.RisksOf(c.service, unprotected(c.service), times)
			risk := risks[slices.IndexFunc(risks, func(r assessment.Risk) bool { return r.Cause == c.cause })]
			if c.cause == assessment.CauseShortLease {
				c.share = float64(o.ops.Header.EndNS) / float64(assessment.Day)
			}
			twice, unrecorded := harmed(o)
			for harm, n := range map[string]struct{ counted, formula float64 }{
				"charged twice": {twice, c.share * risk.Twice.Sum()},
				"not recorded":  {unrecorded, c.share * risk.Unrecorded.Sum()},
			} {
				t.Logf("%s: %v, and %.0f by the formula", harm, n.counted, n.formula)
				if max(n.counted, n.formula) >= 10 && (n.counted > 2*n.formula || n.formula > 2*n.counted) {
					t.Errorf("%s: the two differ by more than a factor of two", harm)
				}
			}
			if c.share*risk.Orders() < 20 {
				t.Errorf("the formula gives %v orders, which are too few to test it", c.share*risk.Orders())
			}
		})
	}
}
