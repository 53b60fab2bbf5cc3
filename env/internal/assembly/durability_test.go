package assembly_test

import (
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
)

func TestBackend_Durability(t *testing.T) {
	forEachBackend(t, func(t *testing.T, start starter) {
		envtest.Weekly(t, "container")
		testDurability(t, start)
	})
}

func TestBackend_AppendFsync(t *testing.T) { forEachBackend(t, testAppendFsync) }

// testDurability checks the settings of every kind of server at each level.
func testDurability(t *testing.T, start starter) {
	envtest.Long(t)
	one := lockServices(t, 1)
	fsync := func(value string, want map[string]map[string]string) map[string]map[string]string {
		for service := range one {
			want[service.Name] = map[string]string{"fsync": value}
		}
		return want
	}
	for level, want := range map[env.Durability]map[string]map[string]string{
		env.Relaxed: fsync("no", map[string]map[string]string{
			"primary": {"appendonly": "no"}, "redlock": {"appendonly": "no"},
			"ledger": {"innodb_flush_log_at_trx_commit": "2", "sync_binlog": "0"},
		}),
		env.Strict: fsync("yes", map[string]map[string]string{
			"primary": {"appendonly": "yes", "appendfsync": "always"},
			"replica": {"appendonly": "yes", "appendfsync": "always"},
			"redlock": {"appendonly": "yes", "appendfsync": "always"},
			"ledger":  {"innodb_flush_log_at_trx_commit": "1", "sync_binlog": "1"},
		}),
	} {
		t.Run(string(level), func(t *testing.T) {
			s := start(t, env.Spec{Replicas: 1, Ledger: true, RedlockNodes: 1, Services: one, Durability: level})
			if s.Durability != level {
				t.Errorf("Durability = %q, want %q", s.Durability, level)
			}
			if err := envtest.Client(t, s, s.RedlockNodes[0]).Set(t.Context(), "key", "value", 0).Err(); err != nil {
				t.Fatal(err)
			}
			for _, name := range []string{"ledger", "redlock-1"} {
				envtest.Kill(t, s, name)
				envtest.Restart(t, s, name)
			}
			expectSettings(t, s, want)
			if survived := envtest.HasKey(t, s, s.RedlockNodes[0], "key"); survived != (level == env.Strict) {
				t.Errorf("write survived a crash = %v, want true only if strict", survived)
			}
		})
	}
}

// testAppendFsync checks that a stack's Redis can switch to a synced append-only
// file and back, and that the file is complete when the call returns.
func testAppendFsync(t *testing.T, start starter) {
	envtest.Long(t)
	s := start(t, env.Spec{Replicas: 1, RedlockNodes: 1})
	survives := func(key string) bool {
		t.Helper()
		if n, err := setAndWait(t, s, key, envtest.Timeout); n != 1 || err != nil {
			t.Fatalf("WAIT = %d, %v; want 1", n, err)
		}
		envtest.Kill(t, s, "primary")
		envtest.Restart(t, s, "primary")
		return envtest.HasKey(t, s, s.Redis.Primary, key)
	}
	for range 2 { // idempotent
		if err := env.AppendFsync(t.Context(), s, true); err != nil {
			t.Fatal(err)
		}
	}
	synced := map[string]string{"appendonly": "yes", "appendfsync": "always"}
	expectSettings(t, s, map[string]map[string]string{"primary": synced, "replica": synced,
		"redlock": {"appendonly": "no"}})
	if !survives("synced") {
		t.Error("a write to a synced append-only file is lost in a crash")
	}
	expectSettings(t, s, map[string]map[string]string{"primary": synced})
	for range 2 {
		if err := env.AppendFsync(t.Context(), s, false); err != nil {
			t.Fatal(err)
		}
	}
	defaults := map[string]string{"appendonly": "no", "appendfsync": "everysec"}
	expectSettings(t, s, map[string]map[string]string{"primary": defaults, "replica": defaults})
	if survives("unsynced") {
		t.Error("a write to memory survives a crash")
	}
	external := *s
	external.Owned = false
	if err := env.AppendFsync(t.Context(), &external, true); err == nil {
		t.Error("AppendFsync on external servers succeeded, want an error")
	}
	if err := env.AppendFsync(t.Context(), &env.Stack{Owned: true}, true); err == nil {
		t.Error("AppendFsync without Redis succeeded, want an error")
	}
}
