package env_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/env"
	"lockcost/env/process/processtest"
)

func TestProbe(t *testing.T) {
	check := func(t *testing.T, addr string, reason env.Reason, commands ...env.Command) {
		t.Helper()
		var want env.Unavailable
		if commands != nil {
			want = env.Unavailable{}
		}
		for _, c := range commands {
			want[c] = reason
		}
		got, err := env.Probe(t.Context(), env.Redis{Primary: addr})
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("Probe() error = %v, diff (-want +got):\n%s", err, diff)
		}
	}
	t.Run("renamed", func(t *testing.T) {
		addr := processtest.Redis(t, `rename-command HELLO ""`, `rename-command CONFIG secret`)
		check(t, addr, env.Unknown, env.CmdHello, env.CmdConfig)
	})
	t.Run("ACL", func(t *testing.T) {
		addr := processtest.Redis(t, "user default on nopass ~* +@all -info -wait")
		check(t, addr, env.Denied, env.CmdInfo, env.CmdWait)
	})
	t.Run("twemproxy", func(t *testing.T) {
		check(t, processtest.Twemproxy(t, processtest.Redis(t)), env.Disconnects,
			env.CmdConfig, env.CmdHello, env.CmdInfo, env.CmdScript, env.CmdWait)
	})
	t.Run("HAProxy", func(t *testing.T) {
		r := processtest.Start(t, env.Spec{Replicas: 1}).Redis
		check(t, processtest.HAProxy(t, r.Replicas[0], r.Primary), "")
	})
}
