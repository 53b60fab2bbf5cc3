package workloads

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/ledger"
	"lockcost/workloads/provider"
)

// hookedIntents calls a function after an intent was created, and before it is stored.
type hookedIntents struct {
	Intents
	created func(ctx context.Context, intent string) error
}

func (h hookedIntents) CreateIntent(ctx context.Context, order int64) (string, error) {
	intent, err := h.Intents.CreateIntent(ctx, order)
	return intent, errors.Join(err, h.created(ctx, intent))
}

// The first job loses its lock when it has created an intent. The provider has no memory for keys, so the second job
// gets another one. It stores that, and pays but dies before its charge, so that the first one goes on to pay.
func TestJob_TwoIntentsPayOnlyTheStoredOne(t *testing.T) {
	stack := processtest.Start(t, env.Spec{Ledger: true, RelaxedLedger: true})
	payments, err := provider.Start(t.Context(), provider.Options{KeyTTL: time.Nanosecond})
	if err != nil {
		t.Fatal(err)
	}
	defer payments.Close()
	tables, err := ledger.CreateTables(t.Context(), stack.Ledger, "intent_")
	if err != nil {
		t.Fatal(err)
	}
	defer tables.Close()
	if err := tables.Seed(t.Context(), 1, 1); err != nil {
		t.Fatal(err)
	}
	session := mustOpen(t, mustFind(t, "intent"), stack,
		Settings{Prefix: "intent:", Tables: "intent_", Ledger: true, Workers: 4, Provider: payments.Addr})

	const key = "intent:1"
	errDied := errors.New("died")
	var created, confirmed []string
	newJob := func(afterCreate func(context.Context) error, afterPay error) Job {
		return Job{
			Locker: session.Locker, Guard: session.Guard, TTL: time.Minute,
			Intents: hookedIntents{session.Intents, func(ctx context.Context, intent string) error {
				created = append(created, intent)
				return afterCreate(ctx)
			}},
			Pay: func(ctx context.Context, order ledger.Order) error {
				confirmed = append(confirmed, order.Intent)
				return errors.Join(session.Pay(ctx, order, 0), afterPay)
			},
		}
	}
	second := newJob(func(context.Context) error { return nil }, errDied)
	first := newJob(func(ctx context.Context) error {
		if _, err := session.redis.Remove(ctx, []string{key}); err != nil {
			return err
		}
		if err := second.Do(t.Context(), key, 1); !errors.Is(err, errDied) {
			return fmt.Errorf("the second job did not get to pay: %w", err)
		}
		return nil
	}, nil)
	t.Log("the first job:", first.Do(t.Context(), key, 1))

	if len(created) != 2 || created[0] == created[1] ||
		len(confirmed) != 2 || confirmed[0] != created[1] || confirmed[1] != created[1] {
		t.Fatalf("the jobs created %q and confirmed %q, want two intents, and the second confirmed twice", created, confirmed)
	}
	if got, err := payments.Payments(t.Context(), 1, 1); err != nil || !maps.Equal(got, map[int64]int64{1: 1}) {
		t.Errorf("payments: got %v, %v; want one", got, err)
	}
	if audit, err := tables.Audit(t.Context(), 1, 1); err != nil || audit.Charges != 1 {
		t.Errorf("charges: got %+v, %v; want one", audit, err)
	}
}

// The provider makes an intent, but its reply comes too late. The retry pays, and then a failover of the ledger loses
// both the stored intent and the charge. Only the key can lead a further retry to the intent that was paid.
func TestJob_IntentTimesOutBeforeLedgerFailover(t *testing.T) {
	ctx := t.Context()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	stack := processtest.Start(t, env.Spec{Ledger: true, LedgerReplica: true, RelaxedLedger: true})
	payments, err := provider.Start(ctx, provider.Options{})
	check(err)
	defer payments.Close()
	tables, err := ledger.CreateTables(ctx, stack.Ledger, "intent_")
	check(err)
	defer tables.Close()
	replica := stack.LedgerReplica
	check(errors.Join(tables.Seed(ctx, 1, 1), replica.CatchUp(ctx), replica.Disconnect(ctx)))

	var created []string
	charge := func(stack *env.Stack, afterCreate error) error {
		session := mustOpen(t, mustFind(t, "intent"), stack,
			Settings{Prefix: "intent:", Tables: "intent_", Ledger: true, Workers: 1, Provider: payments.Addr})
		return Job{
			Locker: session.Locker, Guard: session.Guard, TTL: time.Minute,
			Intents: hookedIntents{session.Intents, func(_ context.Context, intent string) error {
				created = append(created, intent)
				return afterCreate
			}},
			Pay: func(ctx context.Context, order ledger.Order) error { return session.Pay(ctx, order, 0) },
		}.Do(ctx, "intent:1", 1)
	}
	if err := charge(stack, context.DeadlineExceeded); !errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("the first job: got %v, want the timeout", err)
	}
	check(charge(stack, nil))

	check(replica.Promote(ctx))
	promoted := *stack
	promoted.Ledger = replica.DSN
	check(charge(&promoted, nil))

	if len(created) != 3 || created[1] != created[0] || created[2] != created[0] {
		t.Errorf("the jobs got the intents %q, want the same one three times", created)
	}
	if got, err := payments.Payments(ctx, 1, 1); err != nil || !maps.Equal(got, map[int64]int64{1: 1}) {
		t.Errorf("payments: got %v, %v; want one", got, err)
	}
	survivor, err := ledger.ShareTables(ctx, replica.DSN, "intent_")
	check(err)
	defer survivor.Close()
	if audit, err := survivor.Audit(ctx, 1, 1); err != nil || audit.Charges != 1 {
		t.Errorf("charges after the failover: got %+v, %v; want one", audit, err)
	}
}

func TestFind_Intent(t *testing.T) {
	for _, spec := range []string{"intent", "conditional:provider-key=intent", "etcd:guard=unique:provider-key=intent"} {
		if p := mustFind(t, spec); !p.StoresIntent() || !p.SendsProviderKey() || p.Commits() != 2 || p.Label() != spec {
			t.Errorf("%s: got %s with %d commits, want a path that stores an intent", spec, p.Label(), p.Commits())
		}
	}
	for _, spec := range []string{
		"intent:provider-key=no", "insert-first:provider-key=intent", "row-lock:provider-key=intent",
	} {
		if _, err := Find(spec); err == nil {
			t.Errorf("%s was accepted", spec)
		}
	}
}
