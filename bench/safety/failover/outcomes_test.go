package failover

import (
	"maps"
	"slices"
	"testing"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/results/safety"
)

// events says which events must happen in a trial, and which must not.
type events map[safety.Event]bool

const some, none = true, false

// expectation is the expected outcome of a scenario for a path.
type expectation struct {
	scenario, path string
	events         events
	check          func(*testing.T, *outcome) // optional
}

// expectations groups the trials by the path whose servers they need. Short tests run the
// first four.
var expectations = map[string][]expectation{
	"setnx": {
		{"crash-unreplicated", "setnx", events{
			safety.LostGrant: some, safety.DoubleGrant: some, safety.RecordedTwice: some, safety.LostCharge: none}, nil},
		{"crash-unreplicated", "fencing", events{
			safety.DoubleGrant: some, safety.RecordedTwice: none, safety.RepeatedToken: some}, nil},
		{"crash-unreplicated", "idempotent", events{
			safety.DoubleGrant: some, safety.RecordedTwice: none, safety.LostCharge: none}, nil},
		{"crash-unreplicated", keyed, unharmed, nil},
		{"crash-disconnected", "setnx-wait", unharmed, blockedBy(safety.BlockedByNoReplica)},
		{"wait-residual", "setnx-wait", events{
			safety.LostGrant: some, safety.DoubleGrant: some, safety.RecordedTwice: some},
			blockedBy(safety.BlockedByNoReplica)},
		{"crash-during-wait", "setnx-wait", events{safety.DoubleGrant: none, safety.OrphanedLock: some}, nil},
		{"restart-empty", "setnx", events{safety.LostGrant: some, safety.DoubleGrant: some, safety.RecordedTwice: some},
			nil},
		{"restart-empty", "fencing", events{
			safety.DoubleGrant: some, safety.RecordedTwice: none, safety.RepeatedToken: some, safety.FalseRejection: some},
			nil},
		{"partition", "setnx", events{safety.DoubleGrant: some, safety.RecordedTwice: some}, nil},
		{"partition", "setnx-wait", unharmed, grantedNothing},
		{"planned-failover", "setnx-wait", unharmed, grantedNothing},
		{"paused-holder:before-read", "setnx", events{safety.RecordedTwice: none}, nil},
		{beforeWrite, "setnx-wait", lateCharge, nil},
		{beforeWrite, "fencing", events{safety.OutlivedLease: some, safety.RecordedTwice: none,
			safety.RepeatedToken: none}, nil},
		{beforeWrite, "optimistic", events{safety.RecordedTwice: none}, nil},
		// A holder that is cut off has paid already. If it is notified of the lost lock, it only
		// records nothing.
		{"holder-cut-off", "watchdog", lateCharge, noneNotified},
		{"holder-cut-off", "watchdog:notify=yes", chargedTwiceOnly, allNotifiedAndAborted},
		{"holder-cut-off", "watchdog:guard=conditional", chargedTwiceOnly, nil},
		{"holder-cut-off", "watchdog:guard=claim", unharmed, nil},
		{"crash-unreplicated", "insert-first", events{
			safety.DoubleGrant: some, safety.ChargedTwice: none, safety.RecordedTwice: none}, nil},
		{"eviction", "setnx-wait", evicted, nil},
		{"eviction", "conditional", chargedTwiceOnly, nil},
		{"counter-reset", "fencing", events{safety.Stuck: some}, blockedBy(safety.BlockedByStaleToken)},
		{"counter-reset", "fencing:token=ledger", safe, allPaid},
		{steadyName, "setnx-wait", safe, blockedBy(safety.BlockedByNoReplica)},
		{"ledger-cut-off", "row-lock", chargedTwiceOnly, allPaid},
	},
	"redlock": {
		{"eviction", "redlock", evicted, nil},
		{"node-empty", "redlock", events{safety.LostGrant: some, safety.DoubleGrant: some, safety.RecordedTwice: some},
			nil},
		{"node-killed", "redlock", nothingLost, nil},
		{"no-majority", "redlock", events{safety.LostGrant: some, safety.DoubleGrant: some}, noGrantWithoutQuorum},
		{"node-isolated", "redlock", nothingLost, nil},
		{beforeWrite, "redlock", lateCharge, nil},
	},
	"etcd": {
		{"paused-holder:after-lease-check", "etcd", lateCharge, nil},
		{"leader-stopped", "etcd", nothingLost, electionRecorded},
		{"ensemble-restarted", "etcd", nothingLost, nil},
		{"leader-killed", "etcd", nothingLost, electionRecorded},
		{"leader-isolated", "etcd", nothingLost, electionRecorded},
		{"no-majority", "etcd", nothingLost, noGrantWithoutQuorum},
		{"holder-cut-off", "etcd", safeTokens, allNotifiedAndAborted},
		{beforeWrite, "etcd:guard=token", safeTokens, nil},
	},
	"zookeeper": {
		{"leader-killed", "zookeeper", nothingLost, electionRecorded},
		{"leader-isolated", "zookeeper", nothingLost, electionRecorded},
		{"no-majority", "zookeeper", nothingLost, noGrantWithoutQuorum},
		{"holder-cut-off", "zookeeper", safeTokens, allNotifiedAndAborted},
		{beforeWrite, "zookeeper:guard=token", safeTokens, nil},
	},
}

const (
	beforeWrite = "paused-holder:between-read-and-write"
	keyed       = "conditional:provider-key=yes"
)

var (
	safe        = events{safety.DoubleGrant: none, safety.RecordedTwice: none}
	safeTokens  = events{safety.DoubleGrant: none, safety.RecordedTwice: none, safety.RepeatedToken: none}
	nothingLost = events{safety.LostGrant: none, safety.DoubleGrant: none, safety.RecordedTwice: none,
		safety.LostCharge: none}
	lateCharge = events{safety.DoubleGrant: none, safety.OutlivedLease: some, safety.RecordedTwice: some}

	evicted  = events{safety.DoubleGrant: some, safety.RecordedTwice: some}
	unharmed = events{
		safety.ChargedTwice: none, safety.RecordedTwice: none, safety.PaidNotRecorded: none, safety.Stuck: none,
	}
	chargedTwiceOnly = events{safety.ChargedTwice: some, safety.RecordedTwice: none}
)

func TestScenarios_Anomalies(t *testing.T) {
	envtest.Linux(t)
	for _, service := range slices.Sorted(maps.Keys(expectations)) {
		t.Run(service, func(t *testing.T) {
			envtest.Weekly(t, "zookeeper", "redlock")
			cases := expectations[service]
			switch {
			case service == "setnx" && envtest.Short(t):
				cases = cases[:4]
			default:
				envtest.Long(t)
			}
			var all []trialSpec
			for _, c := range cases {
				all = append(all, trialSpec{c.scenario, c.path})
			}
			outcomes := runTrials(t, all...)
			for _, c := range cases {
				t.Run(c.scenario+" "+c.path, func(t *testing.T) {
					o := outcomes[trialSpec{c.scenario, c.path}]
					o.expect(t, c.events)
					if c.check != nil {
						c.check(t, o)
					}
				})
			}
		})
	}
}

// expect checks which events happened, and that something was granted.
func (o *outcome) expect(t *testing.T, events events) {
	t.Helper()
	t.Logf("granted %d, errors %v, events %v, times %v, reason %q",
		o.trial.Granted, o.trial.Errors, o.trial.Events, o.trial.Times, o.trial.Reason)
	for event, expected := range events {
		if n, counted := o.trial.Events[event]; !counted || (n > 0) != expected {
			t.Errorf("%s: %d, counted %v; want some: %v", event, n, counted, expected)
		}
	}
	if o.trial.Granted == 0 || len(o.ops.Ops) == 0 {
		t.Errorf("got %d grants in %d operations, want some", o.trial.Granted, len(o.ops.Ops))
	}
}

// noGrantWithoutQuorum checks that no lock was granted without a quorum, that requests
// failed within their timeout, and that the service recovered.
func noGrantWithoutQuorum(t *testing.T, o *outcome) {
	const killTime = 500 * time.Millisecond
	lost, back := o.ops.FaultNS+int64(killTime), o.ops.FaultNS+int64(noQuorumTime)
	if n := o.grants(lost, back); n > 0 {
		t.Errorf("%d locks were granted without a majority", n)
	}
	if len(o.trial.Errors) == 0 || o.trial.Errors["other"] > 0 {
		t.Errorf("errors = %v, want some, all classified", o.trial.Errors)
	}
	if o.grants(back, o.ops.EndNS) == 0 {
		t.Error("no grant after the quorum was restored")
	}
	timeout := DefaultPlan().OpTimeout
	for _, op := range o.ops.Ops {
		a := op.Acquire
		took := time.Duration(a.ReturnedNS - a.InvokedNS)
		if a.InvokedNS >= o.ops.FaultNS && a.InvokedNS < back && took > timeout+2*time.Second {
			t.Fatalf("an acquire took %v, want about the timeout of %v", took, timeout)
		}
	}
}

// holders counts the first client's jobs, those that were notified of their lost lock, and
// those that stopped before they had an effect.
func (o *outcome) holders() (all, notified, aborted int) {
	for _, op := range grantsOf(history.WithoutRetries(o.ops.Ops), env.Clients[0]) {
		all++
		if op.NotifiedNS > 0 {
			notified++
		}
		if op.Charge != nil && op.Charge.Result == history.Lost {
			aborted++
		}
	}
	return all, notified, aborted
}

func allNotifiedAndAborted(t *testing.T, o *outcome) {
	if all, notified, aborted := o.holders(); all == 0 || notified < all || aborted < all {
		t.Errorf("of %d holders, %d were notified and %d aborted; want all", all, notified, aborted)
	}
}

func noneNotified(t *testing.T, o *outcome) {
	if all, notified, _ := o.holders(); all == 0 || notified > 0 {
		t.Errorf("of %d holders, %d were notified; want none", all, notified)
	}
}

// electionRecorded checks that the election was timed, and that the outage ended.
func electionRecorded(t *testing.T, o *outcome) {
	if write := o.trial.Times[safety.FirstWrite]; write == 0 || o.grants(o.ops.FaultNS+write, o.ops.EndNS) == 0 {
		t.Errorf("times = %v, want a first write and grants after it", o.trial.Times)
	}
}

func grantedNothing(t *testing.T, o *outcome) {
	if !o.trial.NoGrants {
		t.Errorf("times = %v, want an outage that is longer than a job", o.trial.Times)
	}
}

func blockedBy(b safety.Blocker) func(*testing.T, *outcome) {
	return func(t *testing.T, o *outcome) {
		if l := o.trial.Liveness; l.Unpaid[b] == 0 {
			t.Errorf("liveness = %+v, want orders blocked by %s", l, b)
		}
	}
}

func allPaid(t *testing.T, o *outcome) {
	if l := o.trial.Liveness; len(l.Unpaid) > 0 {
		t.Errorf("liveness = %+v, want no unpaid order", l)
	}
}
