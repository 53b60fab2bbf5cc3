package failover

import (
	"maps"
	"slices"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/results"
)

// events says which events must happen in a trial, and which must not.
type events map[results.Event]bool

const some, none = true, false

// expected is what must come of a scenario for a path.
type expected struct {
	scenario, path string
	events         events
	also           func(*testing.T, *outcome) // nil for nothing
}

// expectations has the trials by the path whose servers they need. Short tests
// run the first four, which are what the four paths are about.
var expectations = map[string][]expected{
	"setnx": {
		{"crash-unreplicated", "setnx", events{
			results.LostGrant: some, results.DoubleGrant: some, results.DoubleCharge: some, results.LostCharge: none}, nil},
		{"crash-unreplicated", "fencing", events{
			results.DoubleGrant: some, results.DoubleCharge: none, results.RepeatedToken: some}, nil},
		{"crash-unreplicated", "idempotent", events{
			results.DoubleGrant: some, results.DoubleCharge: none, results.LostCharge: none}, nil},
		{"crash-unreplicated:two-replicas", "setnx-wait", events{
			results.DoubleGrant: none, results.DoubleCharge: none}, nil},
		{"wait-residual", "setnx-wait", events{
			results.LostGrant: some, results.DoubleGrant: some, results.DoubleCharge: some}, nil},
		{"crash-during-wait", "setnx-wait", events{results.DoubleGrant: none, results.OrphanedLock: some}, nil},
		{"restart-empty", "setnx", events{results.LostGrant: some, results.DoubleGrant: some, results.DoubleCharge: some}, nil},
		{"restart-empty", "fencing", events{
			results.DoubleGrant: some, results.DoubleCharge: none, results.RepeatedToken: some, results.RightfulRefused: some}, nil},
		{"partition", "setnx", events{results.DoubleGrant: some, results.DoubleCharge: some}, nil},
		{"partition", "setnx-wait", events{results.DoubleGrant: none}, nil},
		{"zombie-primary", "setnx", events{results.DoubleGrant: some, results.DoubleCharge: some}, oldPrimaryGoesOn},
		{"paused-holder:before-read", "setnx", events{results.DoubleCharge: none}, nil},
		{beforeWrite, "setnx-wait", lateCharge, nil},
		{beforeWrite, "fencing", events{results.OutlivedLease: some, results.DoubleCharge: none, results.RepeatedToken: none}, nil},
		{beforeWrite, "optimistic", events{results.DoubleCharge: none}, nil},
		// A holder that is cut off charges its order a second time, unless it is
		// told that its lock is lost, or the ledger refuses it.
		{"holder-cut-off", "setnx", lateCharge, nobodyTold},
		{"holder-cut-off", "watchdog", lateCharge, nobodyTold},
		{"holder-cut-off", "watchdog:notify=yes", safe, allToldAndGaveUp},
		{"holder-cut-off", "fencing", lateRefusal, nil},
		{"holder-cut-off", "combined", lateRefusal, nil},
		{"eviction", "setnx-wait", evicted, nil},
		{"eviction", "conditional", onlyProviderTwice, nil},
		{"counter-reset", "fencing", safe, blockedBy(results.BlockedByStaleToken)},
		{"counter-reset", "fencing:token=ledger", safe, allPaid},
		{steadyName, "setnx-wait", safe, blockedBy(results.BlockedByNoReplica)},
		{"ledger-cut-off", "row-lock", onlyProviderTwice, allPaid},
	},
	"redlock": {
		{"eviction", "redlock", evicted, nil},
		{"node-empty", "redlock", events{results.LostGrant: some, results.DoubleGrant: some, results.DoubleCharge: some}, nil},
		{"node-killed", "redlock", nothingLost, nil},
		{"node-paused", "redlock", safe, nil},
		{"no-majority", "redlock", events{results.LostGrant: some, results.DoubleGrant: some}, nothingWithoutMajority},
		{"holder-cut-off", "redlock", lateCharge, nobodyTold},
		{beforeWrite, "redlock", lateCharge, nil},
	},
	"etcd": {
		{"paused-holder:after-lease-check", "etcd", lateCharge, nil},
		{"leader-stopped", "etcd", nothingLost, leaderIsFollowed},
		{"ensemble-restarted", "etcd", nothingLost, nil},
		{"leader-killed", "etcd", nothingLost, leaderIsFollowed},
		{"leader-paused", "etcd", nothingLost, leaderIsFollowed},
		{"no-majority", "etcd", nothingLost, nothingWithoutMajority},
		{"no-majority:cut-off", "etcd", nothingLost, nothingWithoutMajority},
		{"holder-cut-off", "etcd", safeTokens, allToldAndGaveUp},
		{beforeWrite, "etcd:guard=token", safeTokens, nil},
	},
	"zookeeper": {
		{"leader-killed", "zookeeper", nothingLost, leaderIsFollowed},
		{"leader-paused", "zookeeper", nothingLost, leaderIsFollowed},
		{"no-majority", "zookeeper", nothingLost, nothingWithoutMajority},
		{"holder-cut-off", "zookeeper", safeTokens, allToldAndGaveUp},
		{beforeWrite, "zookeeper:guard=token", safeTokens, nil},
	},
}

const beforeWrite = "paused-holder:between-read-and-write"

var (
	safe        = events{results.DoubleGrant: none, results.DoubleCharge: none}
	safeTokens  = events{results.DoubleGrant: none, results.DoubleCharge: none, results.RepeatedToken: none}
	nothingLost = events{results.LostGrant: none, results.DoubleGrant: none, results.DoubleCharge: none, results.LostCharge: none}
	lateCharge  = events{results.DoubleGrant: none, results.OutlivedLease: some, results.DoubleCharge: some}
	lateRefusal = events{results.DoubleGrant: none, results.OutlivedLease: some, results.DoubleCharge: none}

	evicted           = events{results.DoubleGrant: some, results.DoubleCharge: some}
	onlyProviderTwice = events{results.DuplicateCall: some, results.DoubleCharge: none}
)

// TestScenarios_Anomalies is the reason for all of this: each path, where
// it is known what must come of it.
func TestScenarios_Anomalies(t *testing.T) {
	for _, service := range slices.Sorted(maps.Keys(expectations)) {
		t.Run(service, func(t *testing.T) {
			cases := expectations[service]
			switch {
			case testing.Short() && service == "setnx":
				cases = cases[:4]
			default:
				// Not in parallel: the trials of several services at once overload two CPUs,
				// and all become inconclusive.
				needServer(t, service)
			}
			var all []wanted
			for _, c := range cases {
				all = append(all, wanted{c.scenario, c.path})
			}
			outcomes := try(t, all...)
			for _, c := range cases {
				t.Run(c.scenario+" "+c.path, func(t *testing.T) {
					o := outcomes[wanted{c.scenario, c.path}]
					o.expect(t, c.events)
					if c.also != nil {
						c.also(t, o)
					}
				})
			}
		})
	}
}

// needServer skips a test where a lock service's servers cannot be started.
func needServer(t *testing.T, path string) {
	t.Helper()
	envtest.Long(t)
	spec := find(t, path).Needs(DefaultPlan().settings())
	spec.Ledger = false
	stack, err := process.Provider{}.Start(t.Context(), spec)
	processtest.Need(t, err)
	if err != nil {
		t.Fatal(err)
	}
	if err := stack.Close(); err != nil {
		t.Error(err)
	}
}

// expect checks which events happened, and that something was granted.
func (o *outcome) expect(t *testing.T, events events) {
	t.Helper()
	t.Logf("granted %d, held %d, errors %v, events %v, times %v, facts %v, reason %q",
		o.trial.Granted, o.trial.Held, o.trial.Errors, o.trial.Events, o.trial.Times, o.trial.Facts, o.trial.Reason)
	for event, expected := range events {
		if n, counted := o.trial.Events[event]; !counted || (n > 0) != expected {
			t.Errorf("%s: %d, counted %v; want some: %v", event, n, counted, expected)
		}
	}
	if o.trial.Granted == 0 || len(o.ops.Ops) == 0 {
		t.Errorf("%d grants in %d operations", o.trial.Granted, len(o.ops.Ops))
	}
}

// nothingWithoutMajority checks that nothing was granted while no majority was
// there, that something was before and after, and that clients were refused
// within their patience.
func nothingWithoutMajority(t *testing.T, o *outcome) {
	if n, counted := o.trial.Facts["grants_without_majority"]; !counted || n > 0 {
		t.Errorf("%d locks were granted without a majority, counted: %v", n, counted)
	}
	if len(o.trial.Errors) == 0 || o.trial.Errors["other"] > 0 {
		t.Errorf("nobody was refused, or a refusal has no name: %v", o.trial.Errors)
	}
	if _, again := o.trial.Facts["granted_again_after_ns"]; !again {
		t.Error("nothing was granted with a majority back")
	}
	longest := time.Duration(o.trial.Facts["longest_refusal_ns"])
	if most := DefaultPlan().OpTimeout + 2*time.Second; longest > most {
		t.Errorf("a refusal took %v, and clients have a patience of %v", longest, DefaultPlan().OpTimeout)
	}
}

// allToldAndGaveUp checks that every holder which had lost its lock was told,
// and did not write.
func allToldAndGaveUp(t *testing.T, o *outcome) {
	told, untold, gaveUp := o.trial.Facts["holders_told"], o.trial.Facts["holders_not_told"], o.trial.Facts["jobs_given_up"]
	if told == 0 || untold > 0 || gaveUp < told {
		t.Errorf("%d holders were told that their lock was lost, %d were not, %d gave their job up", told, untold, gaveUp)
	}
}

// nobodyTold checks that no holder learned of its lock's loss before it
// released it.
func nobodyTold(t *testing.T, o *outcome) {
	if told, untold := o.trial.Facts["holders_told"], o.trial.Facts["holders_not_told"]; told > 0 || untold == 0 {
		t.Errorf("%d holders were told that their lock was lost, %d were not", told, untold)
	}
}

// oldPrimaryGoesOn checks that the old primary accepted writes after it woke up.
func oldPrimaryGoesOn(t *testing.T, o *outcome) {
	if o.trial.Times[results.OldStopped] == 0 || o.trial.Facts["probes_the_old_primary_accepted"] == 0 {
		t.Error("the old primary accepted nothing after it woke up")
	}
}

// leaderIsFollowed checks that the steps of an election are known.
func leaderIsFollowed(t *testing.T, o *outcome) {
	for _, m := range []results.Moment{results.Promoted, results.FirstWrite, results.FirstGrant} {
		if o.trial.Times[m] == 0 {
			t.Errorf("nothing is known of when it came to this: %s", m)
		}
	}
}

func blockedBy(b results.Blocker) func(*testing.T, *outcome) {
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
