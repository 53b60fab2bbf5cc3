package usage

import (
	"errors"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/internal/containertest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

func TestMeter_Counters(t *testing.T) {
	s := processtest.Start(t, env.Spec{Replicas: 1, Ledger: true})
	m := NewMeter(s)
	defer m.Close()
	client := s.Redis.Client(s.Redis.Primary)
	defer client.Close()
	db, err := env.OpenLedger(s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE used (id INT PRIMARY KEY)"); err != nil {
		t.Fatal(err)
	}
	before := m.Read(t.Context())
	const n = 50
	for i := range n {
		_, err := db.ExecContext(t.Context(), "INSERT INTO used VALUES (?)", i)
		if err := errors.Join(err, client.Wait(t.Context(), 0, time.Second).Err()); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Faults.Kill("replica-1"); err != nil {
		t.Fatal(err)
	}
	used := m.Read(t.Context()).Since(before)
	// InnoDB also commits when it updates its statistics.
	if waits, commits := used[Counter{"primary", Waits}], used[Counter{"ledger", Commits}]; waits != n ||
		commits < n || commits > n+10 {
		t.Errorf("got %v WAITs and %v commits, want %d of each", waits, commits, n)
	}
	onLinux := env.RequireLinux("the ledger's CPU time") == nil
	if used[Counter{"primary", CPU}] <= 0 || onLinux && used[Counter{"ledger", CPU}] <= 0 {
		t.Errorf("got %v, want CPU time for the primary, and on Linux for the ledger", used)
	}
	if waits, known := used[Counter{"replica-1", Waits}]; known {
		t.Errorf("a dead replica has %v WAITs, want an unknown number", waits)
	}

	// Without a PID, CPU time is known only if the server reports it.
	for i := range m.nodes {
		m.nodes[i].PID = 0
	}
	u := m.Read(t.Context())
	if _, ledger := u[Counter{"ledger", CPU}]; ledger || u[Counter{"primary", CPU}] <= 0 {
		t.Errorf("got %v, want CPU time for the primary alone", u)
	}
}

func TestMeter_Container(t *testing.T) {
	s := containertest.Start(t, env.Spec{Ledger: true})
	m := NewMeter(s)
	defer m.Close()
	u := m.Read(t.Context())
	for _, node := range s.Nodes {
		if u[Counter{node.Name, CPU}] <= 0 {
			t.Errorf("%s: got %v, want positive CPU time", node.Name, u)
		}
	}
}

func TestMeter_PostgresLedger(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, LedgerService: postgres.Servers})
	m := NewMeter(s)
	defer m.Close()
	db, err := env.OpenLedger(s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	before := m.Read(t.Context())
	for _, statement := range []string{
		"CREATE TABLE t (n INT)",
		"INSERT INTO t VALUES (1)",
		"BEGIN; INSERT INTO t VALUES (2); ROLLBACK",
		"SELECT count(*) FROM generate_series(1, 500000)",
	} {
		if _, err := db.ExecContext(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	var pid int
	if err := db.QueryRowContext(t.Context(), "SELECT pg_backend_pid()").Scan(&pid); err != nil {
		t.Fatal(err)
	}
	backend, ok := cpuTime(pid, false)
	if !ok {
		t.Fatalf("process %d has no CPU time", pid)
	}
	used := m.Read(t.Context()).Since(before)
	if got := used[Counter{"ledger", Commits}]; got != 2 {
		t.Errorf("got %v commits, want 2: reads and rollbacks do not count", got)
	}
	if got := used[Counter{"ledger", CPU}]; got < float64(backend)/2 {
		t.Errorf("CPU time = %v ns, want it to include the backend's %v", got, backend)
	}
}
