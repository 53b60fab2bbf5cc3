package process

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env"
)

func TestFindRedis_Override(t *testing.T) {
	fromFlag, fromEnv := filepath.Join(t.TempDir(), "valkey-server"), filepath.Join(t.TempDir(), "redis-server")
	for _, path := range []string{fromFlag, fromEnv} {
		if err := os.WriteFile(path, nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv(redisVariable, fromEnv)
	for override, want := range map[string]string{"": fromEnv, fromFlag: fromFlag} {
		if got, err := (Backend{RedisServer: override}).program(env.KindRedis, nil).Find(); got != want {
			t.Errorf("override %q: got %q, %v; want %q", override, got, err, want)
		}
	}
	for _, missing := range []string{"/no/redis-server", t.TempDir()} {
		if _, err := chosenRedis(missing).Find(); err == nil || !strings.Contains(err.Error(), missing) {
			t.Errorf("override %s: got %v, want an error that names it", missing, err)
		}
	}
}
