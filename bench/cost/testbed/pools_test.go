package testbed

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/poll"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/postgres"
)

// checkedTestbed returns a testbed whose paths have passed their checks.
func checkedTestbed(t *testing.T, plan Plan, stack *env.Stack) *Testbed {
	t.Helper()
	costtest.NoError(t, cmp.Or(plan.CheckSettings(), plan.CheckLoad()))
	testbed, err := openTestbed(t.Context(), plan, stack)
	costtest.NoError(t, err)
	t.Cleanup(func() { costtest.NoError(t, testbed.Close(context.WithoutCancel(t.Context()))) })
	for _, path := range plan.Paths {
		costtest.NoError(t, testbed.check(t.Context(), path))
	}
	return testbed
}

// measureAcrossStall measures two rounds on the user's servers. stall begins in the first, and may outlast it.
func measureAcrossStall(t *testing.T, backend external.Backend, stall func()) {
	t.Helper()
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Ledger, plan.Rate, plan.OpTimeout = backend.Ledger != "", 50, 300*time.Millisecond
	testbed := checkedTestbed(t, plan, envtest.StartWith(t, backend, env.Spec{}, processtest.SkipIfMissing))
	var stalled sync.WaitGroup
	defer stalled.Wait()
	begin := sync.OnceFunc(func() { stalled.Go(stall) })
	s := schedule(plan, results.Network{})
	s.Duration = 6 * time.Second
	first, err := testbed.Measure(t.Context(), s, func(experiment.Interval) { begin() })
	costtest.NoError(t, err)
	s.Duration = time.Second
	second, err := testbed.Measure(t.Context(), s, func(experiment.Interval) {})
	costtest.NoError(t, err)
	// A busy machine can exclude every operation of a round. A COMMIT that has timed out is no error if it turns out
	// to have taken effect.
	timedOut := len(first[0].Errors) > 0 || first[0].Driver.Excluded > 0 ||
		first[0].Spans[latency.SpanJobIntended].MaxNS >= int64(plan.OpTimeout)
	if !timedOut || first[0].AuditFailure != "" || second[0].Granted+second[0].Driver.Excluded == 0 {
		t.Errorf("errors %v and audit failure %q, then %d jobs done; want timeouts, an audit and a recovery",
			first[0].Errors, first[0].AuditFailure, second[0].Granted)
	}
}

// PostgreSQL stops waiting for a synchronous standby when the client cancels. This trigger stalls like a disk, which
// no client can cancel.
const stallingTrigger = `DO $do$ BEGIN
	EXECUTE format($f$CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS $b$ BEGIN
		WHILE clock_timestamp() < %L LOOP
			BEGIN PERFORM pg_sleep(1); EXCEPTION WHEN query_canceled THEN END;
		END LOOP;
		RETURN NEW;
	END $b$ $f$, now() + interval '8s');
	EXECUTE format('CREATE TRIGGER stall BEFORE UPDATE ON %I FOR EACH ROW EXECUTE FUNCTION stall()',
		(SELECT tablename FROM pg_tables WHERE tablename LIKE 'lockcost%orders'));
END $do$`

func TestMeasure_BudgetHoldsWhileTheLedgerStalls(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	const (
		budget   = 20
		backends = "SELECT 'n', count(*) FROM pg_stat_activity WHERE backend_type = 'client backend'"
		reload   = "SELECT pg_reload_conf()"
	)
	for name, c := range map[string]struct {
		engine     *env.ServerKind
		count      string
		begin, end []string
	}{
		"semi-synchronous": {nil, "SHOW GLOBAL STATUS LIKE 'Threads_connected'",
			[]string{"SET GLOBAL rpl_semi_sync_master_enabled = 1"}, nil}, // gives up after 10 s
		"synchronous standby": {postgres.Servers, backends,
			[]string{"ALTER SYSTEM SET synchronous_standby_names = 'absent'", "ALTER SYSTEM SET synchronous_commit = on",
				reload}, []string{"ALTER SYSTEM RESET ALL", reload}},
		"not cancelable": {postgres.Servers, backends, []string{stallingTrigger}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := processtest.Start(t, env.Spec{
				Ledger: true, LedgerService: c.engine, RelaxedLedger: true, LedgerReplica: c.engine == nil, // for a binlog
			})
			admin, err := env.OpenLedger(s.Ledger) // before there is a limit
			costtest.NoError(t, err)
			defer admin.Close()
			if c.engine == nil && env.ExecLedger(t.Context(), s.Ledger, "DO @@rpl_semi_sync_master_enabled") != nil {
				t.Skip("this server has no semi-synchronous replication built in")
			}
			exec := func(statements []string) {
				for _, statement := range statements {
					if _, err := admin.ExecContext(t.Context(), statement); err != nil {
						t.Error(err)
					}
				}
			}
			count := func() (n int) {
				if err := admin.QueryRowContext(t.Context(), c.count).Scan(new(string), &n); err != nil {
					t.Error(err)
				}
				return n
			}
			backend := external.Backend{Redis: s.Redis.Primary, Ledger: s.Ledger, MaxConnections: budget}
			if c.engine == nil { // an administrator is refused on a server with replicas
				exec([]string{"CREATE USER shop IDENTIFIED BY 'p'", "GRANT ALL ON lockcost.* TO shop"})
				_, server, _ := strings.Cut(s.Ledger, "@")
				backend.Ledger = "shop:p@" + server
			}
			others, peak := count(), 0
			measureAcrossStall(t, backend, func() {
				exec(c.begin)
				for start := time.Now(); time.Since(start) < 10*time.Second; time.Sleep(50 * time.Millisecond) {
					peak = max(peak, count()-others)
				}
				exec(c.end)
			})
			if peak > budget || peak < budget/2 {
				t.Errorf("the server counted %d connections, want %d to %d", peak, budget/2, budget)
			}
		})
	}
}

// The kernel queues connections for a Redis that is stopped, and Redis accepts them all when it continues.
func TestMeasure_BudgetHoldsWhileRedisStalls(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	const budget = 20
	s := processtest.Start(t, env.Spec{})
	admin := s.Redis.Client(s.Redis.Primary)
	defer admin.Close()
	measureAcrossStall(t, external.Backend{Redis: s.Redis.Primary, MaxConnections: budget}, func() {
		if err := admin.ConfigSet(t.Context(), "maxclients", strconv.Itoa(budget+1)).Err(); err != nil {
			t.Error(err)
		}
		pauseNode(t, s, "primary", 5*time.Second)
	})
	if info, err := env.ReadInfo(t.Context(), admin); info["rejected_connections"] != "0" {
		t.Errorf("Redis rejected %s connections beyond the budget (%v), want 0", info["rejected_connections"], err)
	}
}

// While Redis is down, its proxy accepts and closes more connections than the budget has.
func TestMeasure_RecoversFromAnOutageBehindAProxy(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	const budget = 20
	s := processtest.Start(t, env.Spec{})
	proxy := proxytest.New(t, s.Redis.Primary)
	measureAcrossStall(t, external.Backend{Redis: proxy.Addr(), MaxConnections: budget}, func() {
		killErr := s.Faults.Kill("primary")
		dialErr := poll.Until(t.Context(), envtest.Timeout, func() error { return proxy.CheckTurnedAway(2 * budget) })
		_, restartErr := s.Faults.Restart(t.Context(), "primary")
		if err := errors.Join(killErr, dialErr, restartErr); err != nil {
			t.Error(err)
		}
	})
}

func TestOpen_HangingWaitTakesOnlyItsOwnConnections(t *testing.T) {
	t.Parallel()
	stack := processtest.Start(t, env.Spec{Replicas: 1})
	plan := faultPlan(costtest.Find(t, "setnx-wait"))
	plan.Paths = append(plan.Paths, costtest.Find(t, "setnx"), costtest.Find(t, "ping"))
	plan.Rate, plan.WaitTimeout, plan.OpTimeout = 1, 20*time.Second, time.Minute
	open, err := checkedTestbed(t, plan, stack).open(t.Context(), plan.Conditions(results.Network{}), plan.Paths...)
	costtest.NoError(t, err)
	defer open.close()
	var waiters sync.WaitGroup
	defer waiters.Wait()
	costtest.NoError(t, stack.Faults.Pause("replica-1"))
	defer func() { costtest.NoError(t, stack.Faults.Resume("replica-1")) }()
	hanging := open[0]
	for i := range 2 * hanging.PoolSize {
		waiters.Go(func() { _, _ = hanging.Locker.TryLock(t.Context(), strconv.Itoa(i), plan.TTL) })
	}
	admin := stack.Redis.Client(stack.Redis.Primary)
	defer admin.Close()
	envtest.Eventually(t, "every connection waits", func() error {
		info, _ := env.ReadInfo(t.Context(), admin)
		n := info["blocked_clients"]
		return experiment.ErrorIf(n != strconv.Itoa(hanging.PoolSize), "%s of %d", n, hanging.PoolSize)
	})
	for _, other := range open[1:] {
		costtest.NoError(t, lock.Probe(t.Context(), other.Locker, "other"))
		if wait, _ := other.PoolWaits(); wait > 0 {
			t.Errorf("another path waited %v for a connection", wait)
		}
	}
}

func TestOpen_ReplicaBeyondTheWaitTimeout(t *testing.T) {
	t.Parallel()
	plan := faultPlan(costtest.Find(t, "setnx-wait"))
	plan.Rate = 10
	plan.ReplicaRTTs = []time.Duration{8 * plan.WaitTimeout}
	testbed := checkedTestbed(t, plan, processtest.Start(t, plan.Spec()))
	open, err := testbed.open(t.Context(), plan.Conditions(plan.Networks()[0]), plan.Paths...)
	costtest.NoError(t, err)
	defer open.close()
	if err := lock.Probe(t.Context(), open[0].Locker, "key"); !errors.Is(err, lock.ErrUnreplicated) {
		t.Errorf("got %v, want %v", err, lock.ErrUnreplicated)
	}
}

func TestMeasure_OverloadedPoolKeepsItsConnections(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	plan := faultPlan(costtest.Find(t, "setnx-wait:pool=5"))
	plan.ReplicaRTTs = []time.Duration{50 * time.Millisecond} // so the pool carries half of the rate
	plan.Rate, plan.WaitTimeout, plan.Warmup, plan.Duration = 200, 500*time.Millisecond, 2*time.Second, 2*time.Second
	stack := processtest.Start(t, plan.Spec())
	testbed := checkedTestbed(t, plan, stack)
	var round latency.Round
	got := costtest.Dials(t, stack, func() {
		rounds, err := testbed.Measure(t.Context(), schedule(plan, plan.Networks()[0]), func(experiment.Interval) {})
		costtest.NoError(t, err)
		round = rounds[0]
	})
	failed, offered := round.Failures(latency.SpanAcquire)
	if int64(got) > offered/10 || failed > offered*3/4 || failed == 0 {
		t.Errorf("got %d new connections and %d failures of %d, want hardly any and about half", got, failed, offered)
	}
}

// The pool allows for the round trip that mints a token in the ledger, and only if a path makes it.
func TestLedgerDemand_RoundTrips(t *testing.T) {
	c := latency.Conditions{RatePerS: 1000, Network: results.Network{LedgerRTTNS: int64(10 * time.Millisecond)}}
	for path, busy := range map[string]int{"insert-first": 60, "fencing": 60, "fencing:token=ledger": 70} {
		plan := Plan{Paths: []workloads.Path{costtest.Find(t, "setnx"), costtest.Find(t, path)}}
		if got := (servers{plan: plan, Stack: new(env.Stack)}).ledgerDemand(c, plan.Paths).Need; got != minSpare+busy {
			t.Errorf("%s needs %d connections, want %d", path, got, minSpare+busy)
		}
	}
}
