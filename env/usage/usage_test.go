package usage

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/internal/containertest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/lock/zookeeper"
)

var fullSpec = env.Spec{Replicas: 1, Sentinels: 1, Ledger: true, RedlockNodes: 1,
	Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}}

func TestMeter_Counters(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, fullSpec)
	m := NewMeter(s)
	defer m.Close()
	client := redis.NewClient(s.Redis.Options(s.Redis.Primary))
	defer client.Close()
	db, err := sql.Open("mysql", s.Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	db.SetMaxOpenConns(1)
	const n, size = 2000, 100
	if err := client.Ping(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	if _, err := db.ExecContext(t.Context(), "CREATE TABLE used (id INT NOT NULL PRIMARY KEY) ENGINE=InnoDB"); err != nil {
		t.Fatal(err)
	}
	value := make([]byte, size)
	before := m.Read(t.Context())
	for i := range n {
		if err := client.Set(t.Context(), fmt.Sprintf("key:%06d", i), value, 0).Err(); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 50 {
		if _, err := db.ExecContext(t.Context(), fmt.Sprintf("INSERT INTO used VALUES (%d)", i)); err != nil {
			t.Fatal(err)
		}
	}
	used := m.Read(t.Context()).Since(before)

	between := func(node string, c env.Counter, low, high float64) {
		t.Helper()
		v, ok := used[node].Values[c]
		if !ok || v < low || v > high {
			t.Errorf("%s of %s: %v (%v: %q), want %v to %v", c, node, v, ok, used[node].Unknown[c], low, high)
		}
	}
	between("primary", env.Commands, n, n+100) // plus commands from the Sentinel and the replica
	between("primary", env.BytesIn, n*size, n*(size+80))
	between("primary", env.BytesOut, 5*n, 8*n)
	between("primary", env.Replication, n*size, n*(size+80))
	between("primary", env.Fsyncs, 0, 0)
	between("replica-1", env.Replication, n*size, n*(size+80))
	between("replica-1", env.Commands, n, n+100)
	between("ledger", env.Commands, 50, 60)
	between("ledger", env.Fsyncs, 25, 200)
	between("ledger", env.BytesIn, 50*25, 50*60)
	between("redlock-1", env.Commands, 0, 10)
	for _, node := range s.Nodes {
		between(node.Name, env.CPU, 0, 60e9)
	}
	if used["primary"].Values[env.CPU] <= used["sentinel-1"].Values[env.CPU] {
		t.Errorf("primary CPU = %v ns, want more than the Sentinel's %v",
			used["primary"].Values[env.CPU], used["sentinel-1"].Values[env.CPU])
	}
	for _, node := range []string{"etcd-1", "zookeeper-1"} {
		for _, c := range []env.Counter{env.BytesIn, env.Commands, env.Fsyncs} {
			if _, ok := used[node].Values[c]; !ok {
				t.Errorf("%s of %s: %s", c, node, used[node].Unknown[c])
			}
		}
	}
}

func TestMeter_ServerDown(t *testing.T) {
	s := processtest.Start(t, env.Spec{Replicas: 1})
	m := NewMeter(s)
	defer m.Close()
	before := m.Read(t.Context())
	if err := s.Faults.Kill("replica-1"); err != nil {
		t.Fatal(err)
	}
	used := m.Read(t.Context()).Since(before)
	if reason := used["replica-1"].Unknown[env.Commands]; reason == "" {
		t.Errorf("killed replica: got %+v, want unknown commands", used["replica-1"])
	}
	if _, ok := used["primary"].Values[env.Commands]; !ok {
		t.Errorf("primary: got %+v, want a command count", used["primary"])
	}
	if _, err := s.Faults.Restart(t.Context(), "replica-1"); err != nil {
		t.Fatal(err)
	}
	afterRestart := m.Read(context.WithoutCancel(t.Context())).Since(before)
	if _, ok := afterRestart["replica-1"].Values[env.BytesOut]; ok && afterRestart["replica-1"].Values[env.BytesOut] < 0 {
		t.Errorf("restarted replica: got %+v, want no negative counter", afterRestart["replica-1"])
	}
}

// Without a PID, CPU time is known only if the server reports it.
func TestMeter_ExternalServers(t *testing.T) {
	envtest.Long(t)
	s := processtest.Start(t, env.Spec{Ledger: true, Services: env.Services{etcd.Servers: 1}})
	for i := range s.Nodes {
		s.Nodes[i].PID = 0
	}
	m := NewMeter(s)
	defer m.Close()
	u := m.Read(t.Context())
	used := m.Read(t.Context()).Since(u)
	for _, node := range []string{"primary", "etcd-1"} {
		if _, ok := used[node].Values[env.CPU]; !ok {
			t.Errorf("%s: CPU time is unknown (%s), want the server's own figure", node, used[node].Unknown[env.CPU])
		}
	}
	if _, ok := used["ledger"].Values[env.CPU]; ok || used["ledger"].Unknown[env.CPU] == "" {
		t.Errorf("ledger: got %+v, want unknown CPU time", used["ledger"])
	}
}

func TestMeter_Container(t *testing.T) {
	s := containertest.Start(t, env.Spec{Ledger: true})
	m := NewMeter(s)
	defer m.Close()
	u := m.Read(t.Context())
	for _, node := range s.Nodes {
		if u[node.Name].Values[env.CPU] <= 0 {
			t.Errorf("%s: got %+v, want positive CPU time", node.Name, u[node.Name])
		}
	}
}

func TestMeter_PostgresLedger(t *testing.T) {
	envtest.Long(t)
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
	backend, err := env.CPUTime(pid)
	if err != nil {
		t.Fatal(err)
	}
	used := m.Read(t.Context()).Since(before)["ledger"]
	if got := used.Values[env.Commits]; got != 2 {
		t.Errorf("got %v commits, want 2: reads and rollbacks do not count", got)
	}
	if got := used.Values[env.CPU]; got < float64(backend)/2 {
		t.Errorf("CPU time = %v ns, want it to include the backend's %v", got, backend)
	}
}
