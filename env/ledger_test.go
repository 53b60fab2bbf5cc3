package env_test

import (
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

func TestInspect_PostgresLedger(t *testing.T) {
	envtest.Long(t)
	for durability, want := range map[env.Durability]env.CommitMode{"": env.CommitNotSynced,
		env.Strict: env.CommitSynced} {
		s := processtest.Start(t, env.Spec{
			NoRedis: true, Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true, Durability: durability,
		})
		servers, err := env.Inspect(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		v := servers[0]
		if v.Kind != "PostgreSQL" || v.Version == "" || v.Settings["transaction_isolation"] != "read committed" {
			t.Errorf("got %+v, want PostgreSQL with a version, at read committed", v)
		}
		if got := env.CommitModeOf(v.Settings); got != want {
			t.Errorf("durability %q: commits are %s, want %s", durability, got, want)
		}
	}
}

func TestSyncLedger(t *testing.T) {
	envtest.Long(t)
	for _, service := range []*env.Service{nil, postgres.Servers} {
		s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: service, RelaxedLedger: true})
		for _, want := range []env.CommitMode{env.CommitSynced, env.CommitNotSynced} {
			if err := env.SyncLedger(t.Context(), s, want == env.CommitSynced); err != nil {
				t.Fatal(err)
			}
			servers, err := env.Inspect(t.Context(), s)
			if err != nil {
				t.Fatal(err)
			}
			if got := env.CommitModeOf(servers[0].Settings); got != want {
				t.Errorf("%s: commits are %s, want %s", servers[0].Kind, got, want)
			}
		}
	}
}
