package failover

import (
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/provider"
)

// The counts of orders that were charged twice are from the provider's log.
func TestRemedies_ChargedTwice(t *testing.T) {
	envtest.Long(t)
	const claim, marker = "setnx:guard=claim", "idempotent:key=marker"
	forgotten := events{safety.ChargedTwice: none, safety.RecordedTwice: none, safety.PaidNotRecorded: some}
	want := map[trialSpec]events{
		{"eviction", "conditional"}:            chargedTwiceOnly,
		{"eviction", claim}:                    unharmed,
		{"eviction", marker}:                   unharmed,
		{"eviction", keyed}:                    unharmed,
		{"eviction", "setnx:provider-key=yes"}: {safety.ChargedTwice: none, safety.RecordedTwice: some},
		{"holder-killed", claim}:               chargedTwiceOnly,
		{"holder-killed", marker}:              chargedTwiceOnly,
		{"holder-killed", keyed}:               unharmed,
		{"reply-lost", claim}:                  chargedTwiceOnly,
		{"reply-lost", keyed}:                  unharmed,
		{"ledger-failover", "idempotent"}:      chargedTwiceOnly,
		{"ledger-failover", keyed}:             forgotten,
		{"ledger-failover", "intent"}:          forgotten,
	}
	var all []trialSpec
	for w := range want {
		all = append(all, w)
	}
	for w, o := range runTrials(t, all...) {
		t.Run(w.scenario+" "+w.path, func(t *testing.T) {
			o.expect(t, want[w])
			allPaid(t, o)
		})
	}
}

// A key protects only a retry that comes before the provider has forgotten it. A stored intent protects any retry,
// unless a failover of the ledger has lost it, which one that is as old as its order survives.
func TestProviderKey_Expired(t *testing.T) {
	envtest.Long(t)
	for trial, want := range map[trialSpec]events{
		{"holder-killed", keyed}:      chargedTwiceOnly,
		{"holder-killed", "intent"}:   unharmed,
		{"reply-lost", "intent"}:      unharmed,
		{"eviction", "intent"}:        unharmed,
		{"ledger-failover", "intent"}: chargedTwiceOnly,

		{"holder-killed", "order-intent"}:   unharmed,
		{"ledger-failover", "order-intent"}: {safety.ChargedTwice: none, safety.PaidNotRecorded: some},
	} {
		t.Run(trial.scenario+" "+trial.path, func(t *testing.T) {
			t.Parallel()
			common := newShared(t, "")
			forgetful, err := provider.Start(t.Context(), provider.Options{KeyTTL: time.Millisecond})
			if err != nil {
				t.Fatal(err)
			}
			defer common.payments.Close()
			common.payments = forgetful
			mustRun(t, newCell(t, trial.scenario, trial.path), common).expect(t, want)
		})
	}
}

// The usual settings of a synchronous replica let a job act on a commit that the replica lacks.
func TestLedgerFailover_Synchronous(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for engine, service := range map[string]*env.ServerKind{"mysql": nil, "postgres": postgres.Servers} {
		for variant, harmed := range map[string]bool{"sync": some, "sync-strict": none} {
			t.Run(engine+" "+variant, func(t *testing.T) {
				t.Parallel()
				envtest.Weekly(t, "mysql")
				if service != nil {
					processtest.Program(t, service.Program)
				}
				common := newShared(t, "")
				common.servers = env.WithLedger(common.servers, service)
				// The trial mostly waits, so it takes only one slot.
				o, err := runAttempt(t, newCell(t, "ledger-failover:"+variant, "intent"), common, 1)
				if err != nil || o.trial.Inconclusive != "" {
					t.Fatalf("error %v, outcome %+v", err, o)
				}
				o.expect(t, events{
					safety.ChargedTwice: harmed, safety.PaidNotRecorded: harmed, safety.LostCharge: harmed, safety.Stuck: none,
				})
			})
		}
	}
}

func TestLedgerFailover_NoCommitWaits(t *testing.T) {
	envtest.Long(t)
	envtest.Weekly(t)
	t.Parallel()
	c := newCell(t, "ledger-failover:sync-strict", "intent")
	c.scenario.Before = []step{cutOffSynchronousReplica(env.Asynchronous)}
	o, err := runAttempt(t, c, newShared(t, ""), 1)
	if err != nil || !strings.Contains(o.trial.Inconclusive, "no commit waited") {
		t.Errorf("got %v, %+v; want an inconclusive trial", err, o)
	}
}
