package workloads

import (
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

func TestNamespace_LedgerFailover_PostgresRestarts(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true})
	users := *s
	users.Owned = false
	n := NewNamespace(&users, "", nil)
	if err := n.CreateTables(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	defer n.Tables.Close()
	envtest.Kill(t, s, "ledger")
	envtest.Restart(t, s, "ledger")
	got := strings.Join(n.LedgerFailover(t.Context()), "\n")
	if !strings.Contains(got, "has restarted") || strings.Contains(got, "failover") || strings.Contains(got, "clean") {
		t.Errorf("got %q, want a restart, and no advice to clean", got)
	}
}
