package assembly_test

import (
	"errors"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

// The connection stays open throughout, as those of a run do.
func TestLedgerReplica_WaitFor(t *testing.T) {
	envtest.Long(t)
	const rtt = 100 * time.Millisecond
	for name, service := range map[string]*env.ServerKind{"mysql": nil, "postgres": postgres.Servers} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := processtest.Start(t, env.Spec{
				Ledger: true, LedgerService: service, RelaxedLedger: true, LedgerReplica: true, LedgerReplicaRTT: rtt,
			})
			db, err := env.OpenLedger(s.Ledger)
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if _, err := db.Exec("CREATE TABLE t (id INT)"); err != nil {
				t.Fatal(err)
			}
			for _, wait := range []bool{false, true, false} {
				if err := s.LedgerReplica.WaitFor(t.Context(), wait); err != nil {
					t.Fatal(err)
				}
				commit := env.MinRTT(func() error { _, err := db.Exec("INSERT INTO t VALUES (1)"); return err })
				if commit > rtt/2 != wait {
					t.Errorf("wait %v: a commit took %v, with an RTT of %v", wait, commit, rtt)
				}
			}
		})
	}
}

func TestSyncLedger_OpenConnection(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true})
	db, err := env.OpenLedger(s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	var got string
	err = errors.Join(db.Ping(), env.SyncLedger(t.Context(), s, true), db.QueryRow("SHOW synchronous_commit").Scan(&got))
	if err != nil || got != "on" {
		t.Errorf("synchronous_commit is %q, %v; want on", got, err)
	}
}
