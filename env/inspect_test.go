package env_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

// Servers that we start keep their defaults, above all their durability.
func TestInspect(t *testing.T) {
	s := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1, Ledger: true})
	servers := envtest.Inspect(t, s)
	want := map[string]map[string]string{
		"primary": {"appendonly": "no", "repl-diskless-sync-delay": "0", "min-replicas-to-write": "0",
			"maxmemory-policy": "noeviction"},
		"replica-1": {"appendonly": "no", "appendfsync": "everysec"},
		"sentinel-1": {
			"down-after-milliseconds": "5000", "failover-timeout": "60000", "quorum": "1",
		},
		"ledger": {"innodb_flush_log_at_trx_commit": "1"},
	}
	for _, v := range servers {
		if err := env.CheckFields(v.Settings, want[v.Name]); err != nil {
			t.Errorf("%s: %v", v.Name, err)
		}
	}
	if save := servers[0].Settings["save"]; !strings.HasPrefix(save, "3600 1") {
		t.Errorf("the primary's save is %q, not its default", save)
	}
	ledger := servers[len(servers)-1]
	logBin, known := map[string]string{"MariaDB": "OFF", "MySQL": "ON"}[ledger.Kind]
	if !known || ledger.Settings["log_bin"] != logBin ||
		cmp.Or(ledger.Settings["transaction_isolation"], ledger.Settings["tx_isolation"]) != "REPEATABLE-READ" {
		t.Errorf("got ledger %+v, want MariaDB or MySQL with its own default for log_bin, and REPEATABLE-READ", ledger)
	}
	envtest.Kill(t, s, "primary")
	if _, err := env.Inspect(t.Context(), s); err == nil || !strings.Contains(err.Error(), "primary at "+s.Redis.Primary) {
		t.Errorf("got %v, want an error about the primary at %s", err, s.Redis.Primary)
	}
}

func TestSyncLedger(t *testing.T) {
	envtest.Long(t)
	for kind, service := range map[string]*env.ServerKind{"MariaDB or MySQL": nil, "PostgreSQL": postgres.Servers} {
		s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: service, RelaxedLedger: true})
		for _, want := range []env.CommitMode{env.CommitNotSynced, env.CommitSynced, env.CommitNotSynced} {
			wantLedger(t, s, kind, want)
			if err := env.SyncLedger(t.Context(), s, want != env.CommitSynced); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestInspect_StrictPostgresLedger(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{
		NoRedis: true, Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true, Durability: env.Strict,
	})
	if got := wantLedger(t, s, "PostgreSQL", env.CommitSynced)["transaction_isolation"]; got != "read committed" {
		t.Errorf("transaction_isolation = %q, want read committed", got)
	}
}

func wantLedger(t *testing.T, s *env.Stack, kind string, mode env.CommitMode) (settings map[string]string) {
	t.Helper()
	v := envtest.Inspect(t, s)[0]
	if !slices.Contains(strings.Fields(kind), v.Kind) || env.CommitModeOf(v.Settings) != mode {
		t.Errorf("got %+v, want %s whose commits are %s", v, kind, mode)
	}
	return v.Settings
}
