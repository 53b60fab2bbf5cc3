package failover

import (
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/analysis"
)

// serviceRisk runs a service's traffic through an event, one trial at a time.
func serviceRisk(t *testing.T, scenario, trials int, service results.Service) analysis.Risk {
	t.Helper()
	envtest.Long(t)
	p := newPlan(t, func(p *Plan) { p.Service, p.Rate = &service, 120 })
	c := p.cell(ServiceScenarios()[scenario], p.Paths[0])
	c.scenario.After = []step{awaitWrite(replicas), awaitAnnouncement, awaitBothClients} // go-redis needs no demotion
	common, entry := newShared(t, ""), c.entry()
	for range trials {
		o := mustRun(t, c, common)
		entry.Runs = append(entry.Runs, o.trial)
	}
	return analysis.RiskOf(entry, service)
}

const crash, plannedFailover = 0, 1

var shortJobs = results.Service{Traffic: results.Traffic{
	RatePerS: 250, HoldNS: int64(40 * time.Millisecond), DuplicateRatio: 1, DuplicateGapNS: int64(20 * time.Millisecond),
}}

// Every job has ended long before a replica is promoted.
func TestService_CrashWithShortJobs(t *testing.T) {
	service := shortJobs
	service.ReplicaRTTNS = int64(20 * time.Millisecond)
	if risk := serviceRisk(t, crash, 1, service); risk.Harmful > 0 || risk.Failed.Mean == 0 {
		t.Errorf("%v charged twice and %v failed, want none and some", risk.Twice.Mean, risk.Failed.Mean)
	}
}

// The orders whose first request goes to the old primary, and their second to the new one.
func TestService_PlannedFailover(t *testing.T) {
	want := shortJobs.RatePerS * time.Duration(shortJobs.DuplicateGapNS).Seconds()
	if got := serviceRisk(t, plannedFailover, 5, shortJobs).Twice; got.Mean < want/2 || got.Mean > 2*want {
		t.Errorf("charged twice: %+v, want a mean within a factor of two of rate × gap, %v", got, want)
	}
}

func TestService_CrashWithLongJobs(t *testing.T) {
	for name, traffic := range map[string]results.Traffic{
		"duplicate": {HoldNS: int64(5 * time.Second), DuplicateRatio: 1, DuplicateGapNS: int64(4 * time.Second)},
		"retry":     {SlowRatio: 1, SlowHoldNS: int64(5 * time.Second), Retries: 2, RetryDelayNS: int64(2 * time.Second)},
	} {
		t.Run(name, func(t *testing.T) {
			traffic.RatePerS = 250
			service := results.Service{Traffic: traffic, ReplicaRTTNS: int64(200 * time.Millisecond)}
			if risk := serviceRisk(t, crash, 1, service); risk.Harmful == 0 {
				t.Error("nobody was charged twice, want the orders whose locks were in flight to the replica")
			}
		})
	}
}
