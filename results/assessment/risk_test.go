package assessment

import (
	"math"
	"slices"
	"testing"
	"time"

	"lockcost/results/safety"
)

const second = int64(time.Second)

// riskInputs are the arguments of RisksOf.
type riskInputs struct {
	safety.Application
	Design `json:"-"`
	FailoverTimes
}

// defaultInputs has a plain lock, and the traffic of a review without flags.
func defaultInputs() riskInputs {
	in := riskInputs{
		safety.Application{ReplicationLagNS: second, TTLNS: 30 * second, Traffic: safety.Traffic{
			RatePerS: 1000, HoldNS: second / 25, SlowRatio: 0.001, SlowHoldNS: 10 * second,
			DuplicateRatio: 0.02, DuplicateGapNS: second / 50, Retries: 3, RetryDelayNS: 3 * second,
		}},
		Design{Locks: true, LeaseNS: 30 * second},
		FailoverTimes{Crashes: 1, CrashOutageNS: 6 * second, PlannedFailovers: 1, OldPrimaryNS: second},
	}
	in.Safety.Cells = map[safety.FaultClass]safety.Cell{}
	for _, class := range safety.FaultClasses {
		in.Safety.Cells[class] = safety.Cell{Harms: []safety.Event{safety.ChargedTwice}, Tested: true}
	}
	return in
}

func (in riskInputs) risk(cause Cause) Risk {
	risks := RisksOf(in.Application, in.Design, in.FailoverTimes)
	return risks[slices.IndexFunc(risks, func(r Risk) bool { return r.Cause == cause })]
}

func TestRisksOf(t *testing.T) {
	type change func(*riskInputs)
	same := func(*riskInputs) {}
	shortLease := func(retries int, wait int64) change {
		return func(in *riskInputs) {
			in.LeaseNS, in.SlowHoldNS, in.Retries, in.AcquireTimeoutNS = 10*second, 13*second, retries, wait
		}
	}
	inProcess := func(in *riskInputs) { in.InProcessRetries, in.Retries, in.RetryDelayNS = true, 2, second }
	harmless := func(class safety.FaultClass) change {
		return func(in *riskInputs) { in.Safety.Cells[class] = safety.Cell{Tested: true} }
	}
	for name, c := range map[string]struct {
		cause             Cause
		change            change
		twice, unrecorded float64
	}{
		"the retries end before the TTL":   {CauseKill, same, 0, 49.96},
		"a key does not help then":         {CauseKill, func(in *riskInputs) { in.ProviderKey = true }, 0, 49.96},
		"the retries outlast the TTL":      {CauseKill, func(in *riskInputs) { in.Retries = 11 }, 49.96, 0},
		"the last retry comes at the TTL":  {CauseKill, func(in *riskInputs) { in.Retries = 10 }, 0, 49.96},
		"a waiting retry outlasts the TTL": {CauseKill, func(in *riskInputs) { in.AcquireTimeoutNS = 25 * second }, 49.96, 0},
		"a renewed lease ends later": {CauseKill, func(in *riskInputs) {
			in.Renews, in.LeaseNS, in.Retries, in.ProviderKey = true, 10*second, 4, true
		}, 0, 10},
		"the ledger's round trips count": {CauseReset, func(in *riskInputs) {
			in.HoldNS, in.SlowRatio, in.LedgerRTTNS = 0, 0, second/1000
		}, 5, 0},
		"locks that never expire": {CauseKill, func(in *riskInputs) { in.Retries, in.LeaseNS = 99, 0 }, 0, 49.96},
		"a key and no lock": {CauseKill, func(in *riskInputs) {
			in.Design = Design{ProviderKey: true}
		}, 0, 10},
		"reset":                      {CauseReset, same, 48.96, 1},
		"a claim blocks the retries": {CauseReset, func(in *riskInputs) { in.Guard = "claim" }, 0, 49.96},
		"planned failover":           {CausePlannedFailover, same, 1.4, 0},
		"clients switch apart": {CausePlannedFailover, func(in *riskInputs) {
			in.SplitNS = second / 2
		}, 10.99, 0},
		"safeguards cover a lost lock":     {CausePlannedFailover, harmless(safety.ClassEviction), 0, 0},
		"crash":                            {CauseCrash, same, 1, 0},
		"no retry after the outage":        {CauseCrash, func(in *riskInputs) { in.CrashOutageNS = 10 * second }, 0, 0},
		"the client waits for the replica": {CauseCrash, harmless(safety.ClassCrash), 0, 0},
		"the outage ends a renewed lease": {CauseCrash, func(in *riskInputs) {
			in.Renews, in.LeaseNS = true, 6*second
		}, 3, 0},
		"no request after the lease":  {CauseShortLease, shortLease(3, 0), 0, 0},
		"a retry after the lease":     {CauseShortLease, shortLease(4, 0), 86400, 0},
		"a retry waits for the lease": {CauseShortLease, shortLease(3, 2*second), 86400, 0},
		"one reply in a million":      {CauseReplyLost, same, 86.31, 0.09},

		"in-process retries die in a kill": {CauseKill, func(in *riskInputs) {
			in.InProcessRetries, in.Retries, in.ProviderKey = true, 99, true
		}, 0, 49.96},
		"in-process retries follow a reset":        {CauseReset, inProcess, 49.96, 0},
		"in-process retries follow a lost reply":   {CauseReplyLost, inProcess, 86.4, 0},
		"in-process retries do not use lost locks": {CauseCrash, inProcess, 0, 0},
	} {
		in := defaultInputs()
		c.change(&in)
		r := in.risk(c.cause)
		if r.Unknown || math.Abs(r.Twice.Sum()-c.twice) > 0.01 || math.Abs(r.Unrecorded.Sum()-c.unrecorded) > 0.01 {
			t.Errorf("%s: got %+v, want %v charged twice and %v not recorded", name, r, c.twice, c.unrecorded)
		}
	}
}

func TestRisksOf_Unknown(t *testing.T) {
	in := defaultInputs()
	in.PlannedFailovers, in.Safety.Cells[safety.ClassCrash] = 0, safety.Cell{Inconclusive: true}
	for _, cause := range []Cause{CausePlannedFailover, CauseCrash} {
		if r := in.risk(cause); !r.Unknown {
			t.Errorf("got %+v without a conclusive trial, want it to be unknown", r)
		}
	}
}

func TestWorst(t *testing.T) {
	in := defaultInputs()
	worst := Worst(RisksOf(in.Application, in.Design, in.FailoverTimes))
	if len(worst) != 2 || worst[0].Cause != CauseKill && worst[0].Cause != CauseReset {
		t.Errorf("got %+v, want a tie of the kill and the reset", worst)
	}
}
