package process

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
)

// requirePrograms is processtest.Need, which this package cannot import.
func requirePrograms(t *testing.T, spec env.Spec) {
	t.Helper()
	if len(spec.Services) > 0 {
		envtest.Long(t)
	}
	if _, err := findPrograms(spec, ""); err != nil {
		envtest.Missing(t, err)
	}
}

func TestFindPrograms_RedisOverride(t *testing.T) {
	fromFlag, fromEnv := filepath.Join(t.TempDir(), "valkey-server"), filepath.Join(t.TempDir(), "redis-server")
	for _, path := range []string{fromFlag, fromEnv} {
		if err := os.WriteFile(path, nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(redisVariable, fromEnv)
	for override, want := range map[string]string{"": fromEnv, fromFlag: fromFlag} {
		if p, err := findPrograms(env.Spec{}, override); p.redis != want {
			t.Errorf("override %q: got %q, %v; want %q", override, p.redis, err, want)
		}
	}
	for _, missing := range []string{"/no/redis-server", t.TempDir()} {
		if _, err := findPrograms(env.Spec{}, missing); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("override %s: got %v, want an error that names it", missing, err)
		}
	}
}

func TestProvider_RedisServers(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	create := func(path string) string {
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		return path
	}
	own := create(filepath.Join(t.TempDir(), "my-redis"))
	unpacked := filepath.Join(cache, "lockcost", "servers")
	redis8 := create(filepath.Join(unpacked, "redis-8", "bin", "redis-server"))
	create(filepath.Join(unpacked, "redis-8", "bin", "redis-cli"))
	valkey := create(filepath.Join(unpacked, "valkey-8", "bin", "valkey-server"))
	got, err := Provider{RedisServer: own}.RedisServers()
	if want := []string{own, redis8, valkey}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v, want %v", got, err, want)
	}
	got, err = Provider{RedisServer: valkey}.RedisServers()
	if want := []string{valkey, redis8}; err != nil || !slices.Equal(got, want) {
		t.Errorf("with an unpacked override: got %v, %v, want %v", got, err, want)
	}
	if _, err := (Provider{RedisServer: filepath.Join(cache, "absent")}).RedisServers(); err == nil {
		t.Error("missing executable accepted, want an error")
	}
}

func TestProvider_TrySentinel(t *testing.T) {
	requirePrograms(t, env.Spec{})
	bad, err := Provider{}.TrySentinel(t.Context(), time.Minute, "sentinel nonsense")
	if err != nil || !bad.Exited || !strings.Contains(bad.Log, "nonsense") {
		t.Errorf("invalid configuration: got %+v, %v; want an exit, with the directive in the log", bad, err)
	}
	good, err := Provider{}.TrySentinel(t.Context(), 300*time.Millisecond, "sentinel monitor mymaster 127.0.0.1 1 1")
	if err != nil || good.Exited {
		t.Errorf("valid configuration: got %+v, %v; want it to keep running", good, err)
	}
}
