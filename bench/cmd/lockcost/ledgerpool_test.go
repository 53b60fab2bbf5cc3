package main

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/pool"
)

// The server reports far more free connections than a proxy in front of it has.
func TestLedger_PoolFitsBehindAProxy(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	server, redis := startPostgres(t), processtest.Redis(t)
	for _, proxy := range []string{
		tcpProxy(t, 100, addrOf(t, server)),
		processtest.Serve(t, "pgbouncer", "pgbouncer",
			fmt.Sprintf(pgbouncerConfig, portOf(t, server), "pool_mode = transaction"), "server.conf"),
	} {
		dsn := withAddr(t, server, proxy)
		application := must(env.OpenLedger(dsn))(t)
		defer application.Close()
		application.SetMaxOpenConns(0)
		for range 25 { // leaves room for the longer RTT of a busy machine
			defer must(application.Conn(t.Context()))(t).Close()
		}
		measured(t, "--redis", redis, "--ledger", dsn, "--paths=setnx", "--rate=200", "--duration=200ms")
	}
}

func TestLedger_LetsGoOfAFullProxy(t *testing.T) {
	t.Parallel()
	forEachDeployment(t, func(t *testing.T, d *deployment) {
		defer must(ledger.CreateTables(t.Context(), d.stack.Ledger, "full_"))(t).Close()
		address := must(database.Parse(d.stack.Ledger))(t)
		stack := &env.Stack{Ledger: address.WithAddr(tcpProxy(t, 8, address.Addr))}
		var pools workloads.Pools
		defer pools.Close()
		open := func(want int) (*ledger.DB, error) {
			return pools.Ledger(t.Context(), stack, workloads.Settings{
				Tables: "full_", Workers: want, Demands: map[env.Kind]workloads.Demand{env.KindLedger: {Need: 2, Want: want}},
			})
		}
		// The reason shows that no login had to time out, however busy this machine is.
		start := time.Now()
		_, err := open(8) // would leave the application none
		t.Logf("let go after %v", time.Since(start))
		if !errors.Is(err, pool.ErrLimit) {
			t.Fatalf("got %v, want %v", err, pool.ErrLimit)
		}
		checkSays(t, err.Error(), "served only 8 of 10 .*lets further ones wait")

		// A sweep asks for more at each step.
		for _, want := range []int{6, 12, 24} {
			if got := must(open(want))(t).PoolSize(); got != 6 {
				t.Errorf("asked for %d connections: got %d, want the 6 that have worked", want, got)
			}
		}

		refused(t, exitFailed, "served only 1 of .*lets further ones wait",
			"--redis", processtest.Redis(t), "--ledger", address.WithAddr(tcpProxy(t, 1, address.Addr)))
	})
}

// A full proxy admits one of our logins whenever the application closes a connection.
func TestLedger_LetsGoOfAFullProxyWhileClientsLeave(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	const limit, used = 24, 22
	server := startPostgres(t)
	defer must(ledger.CreateTables(t.Context(), server, "full_"))(t).Close()
	dsn := withAddr(t, server, tcpProxy(t, limit, addrOf(t, server)))
	var application []*env.Ledger
	for i := range used {
		application = append(application, must(env.OpenLedger(dsn))(t))
		defer application[i].Close()
		must(0, application[i].PingContext(t.Context()))(t)
	}
	db := must(ledger.Open(t.Context(), dsn, "full_", limit, ledger.WithOtherClients()))(t)
	defer db.Close()
	filled := make(chan error, 1)
	go func() { filled <- db.Fill(t.Context()) }()
	for _, client := range application {
		select {
		case err := <-filled:
			checkSays(t, fmt.Sprint(err), "lets further ones wait")
			return
		case <-time.After(800 * time.Millisecond):
			client.Close()
		}
	}
	t.Error("the pool has taken every connection that the application gave up")
}

// slowTables takes the end of a table's name, and makes each update of such a table take 300 ms. It spares the first
// twenty of an account, which only check the server.
const slowTables = `
CREATE FUNCTION nap() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.3); RETURN NEW; END $$;
CREATE FUNCTION slow_down() RETURNS event_trigger LANGUAGE plpgsql AS $$ DECLARE name text; BEGIN
	FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands() WHERE object_identity LIKE '%%%s' LOOP
		EXECUTE 'CREATE TRIGGER nap BEFORE UPDATE ON ' || name ||
			' FOR EACH ROW WHEN (NEW.fence NOT BETWEEN 1 AND 20) EXECUTE FUNCTION nap()';
	END LOOP;
END $$;
CREATE EVENT TRIGGER slow_down ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION slow_down()`

// The accounts are slow for the commit that is timed before any load, and the orders only for the jobs.
func TestLedger_PoolFollowsSlowCommits(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	server, redis := startPostgres(t), processtest.Redis(t)
	for _, table := range []string{"accounts", "orders"} {
		execSQL(t, server, "DROP FUNCTION IF EXISTS nap, slow_down CASCADE", fmt.Sprintf(slowTables, table))
		record := measured(t, "--redis", redis, "--ledger", server, "--paths=setnx", "--rate=50", "--duration=500ms",
			"--op-timeout=5s", "--ttl=30s")
		job := record.Entries[len(record.Entries)-1]
		if got, want := job.Rounds[0].Driver.LedgerPoolSize, 16+int(2*0.3*job.RatePerS); got < want {
			t.Errorf("slow %s: got a pool of %d for %v jobs/s, want at least %d", table, got, job.RatePerS, want)
		}
	}
}
