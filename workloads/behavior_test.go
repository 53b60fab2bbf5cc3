package workloads

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/poll"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/workloads/clients"
)

func mustObserve(t *testing.T, stack *env.Stack, path Path) Path {
	t.Helper()
	settings := Settings{Prefix: "lockcost:probe:", LockSettings: DefaultLockSettings()}
	paths, err := Observe(t.Context(), stack, settings, []Path{path})
	if errors.Is(err, clients.ErrNotInstalled) {
		envtest.Missing(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return paths[0]
}

func TestObserve_Libraries(t *testing.T) {
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 3})
	for _, c := range []struct {
		spec, config  string
		lease         time.Duration
		waits, renews bool
	}{
		{"redisson", "", 30 * time.Second, true, true},
		{"spring", "", 30 * time.Second, false, false},
		{"redis-py", `{"lock": {"timeout": 7.5}}`, 7500 * time.Millisecond, false, false},
		{"redis-py", `{"lock": {}}`, 0, false, false},
		{"node-redlock", "", 30 * time.Second, false, true},
		{"node-redlock", `{"client": {"path": "/theirs", "keyPrefix": "app:", "enableOfflineQueue": false},
			"lock": {"automaticExtensionThreshold": 5000}}`, 30 * time.Second, false, true},
		{"rueidislock", "", 30 * time.Second, false, true},
	} {
		t.Run(c.spec, func(t *testing.T) {
			path := mustFind(t, c.spec)
			if c.config != "" {
				file := filepath.Join(t.TempDir(), "settings")
				writeFile(t, file, c.config)
				path = path.WithConfig(file)
			}
			path = mustObserve(t, stack, path)
			want := &Behavior{Client: c.spec, Waits: &c.waits, Lease: &c.lease, Renews: &c.renews, ChecksOwner: new(true)}
			if diff := cmp.Diff(want, path.Behavior()); diff != "" {
				t.Errorf("Behavior() (-want +got):\n%s", diff)
			}
			if waits, renews := path.WaitsForReplicas(), path.Renews(); waits != c.waits || renews != c.renews {
				t.Errorf("got Replicated() %v and Renews() %v, want %v and %v", waits, renews, c.waits, c.renews)
			}
		})
	}
}

// A client that renews every 3 s loses the probe's short lease, but not its own.
func TestObserve_FixedRenewalInterval(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	adapter := `redis() { '` + processtest.Program(t, programs.RedisCLI) + `' -u "redis://$LOCKCOST_REDIS" "$@"; }
		echo - ready
		while read id request worker key rest; do case $request in
		acquire) [ "$(redis set $key $$.$worker nx px $LOCKCOST_TTL_MS)" = OK ] || { echo $id held; continue; }
			(sleep 3; [ "$(redis get $key)" = $$.$worker ] && redis pexpire $key $LOCKCOST_TTL_MS) >/dev/null 2>&1 &
			echo $id granted;;
		release) kill $!; [ "$(redis get $key)" = $$.$worker ] && redis del $key >/dev/null; echo $id released;;
		*) echo $id done;; esac; done`
	settings := Settings{Prefix: "lockcost:probe:", LockSettings: DefaultLockSettings(), WatchLease: true}
	settings.TTL = 5 * time.Second
	paths, err := Observe(t.Context(), processtest.Start(t, env.Spec{}), settings,
		[]Path{clientPath(clients.Custom("timer", adapter))})
	if err != nil {
		t.Fatal(err)
	}
	if renews := paths[0].Behavior().Renews; renews == nil || !*renews {
		t.Errorf("got %+v, want a client that renews", paths[0].Behavior())
	}
}

// The WAITs of a server's other users must not be credited to a client that sends none.
func TestObserve_OthersSendWait(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	stack := processtest.Start(t, env.Spec{})
	other := envtest.Client(t, stack, stack.Redis.Primary)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	go func() {
		for poll.Sleep(ctx, time.Millisecond) == nil {
			other.Wait(ctx, 0, time.Millisecond)
		}
	}()
	slow := `echo - ready; while read id request; do case $request in ` +
		`acquire*) sleep 0.002; echo $id granted;; release*) echo $id released;; *) echo $id done;; esac; done`
	path := mustObserve(t, stack, clientPath(clients.Custom("elsewhere", slow)))
	if b := path.Behavior(); path.WaitsForReplicas() || b.Lease != nil || b.Renews != nil || b.ChecksOwner != nil {
		t.Errorf("got %+v, want no WAIT, and nothing known about locks that are not in Redis", b)
	}
}
