package drivers

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// options returns the options of count drivers of a run on a new Redis.
func options(t *testing.T, count int) []Options {
	t.Helper()
	t.Parallel()
	r := env.Redis{Primary: processtest.Redis(t)}
	all := make([]Options, count)
	for i := range all {
		all[i] = Options{
			Redis: r, Name: "test", Number: i + 1, Count: count, StartTimeout: envtest.Timeout,
			Settings: map[string]string{"rate": "100"},
		}
	}
	return all
}

// concurrently calls f with each value at the same time, and returns the errors.
func concurrently[T any](values []T, f func(i int, value T) error) []error {
	errs := make([]error, len(values))
	var wg sync.WaitGroup
	for i, value := range values {
		wg.Go(func() { errs[i] = f(i, value) })
	}
	wg.Wait()
	return errs
}

func tryJoin(t *testing.T, all []Options) ([]*Group, []error) {
	groups := make([]*Group, len(all))
	return groups, concurrently(all, func(i int, o Options) (err error) {
		groups[i], err = Join(t.Context(), o)
		return err
	})
}

func join(t *testing.T, all []Options) []*Group {
	t.Helper()
	groups, errs := tryJoin(t, all)
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
	return groups
}

// kill ends a driver as SIGKILL would.
func kill(g *Group) {
	g.stopHeartbeats()
	g.client.Close()
}

// runUntilFailure waits at a barrier that some driver never reaches, and leaves.
func runUntilFailure(t *testing.T, groups []*Group) []error {
	return concurrently(groups, func(_ int, g *Group) error {
		_, err := g.Ready(t.Context())
		err = g.Stop(err)
		g.Leave()
		return err
	})
}

func wantIncomplete(t *testing.T, errs []error, want string) {
	t.Helper()
	for _, err := range errs {
		if !errors.Is(err, ErrIncomplete) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want ErrIncomplete with %q", err, want)
		}
	}
}

func wantNoKeys(t *testing.T, r env.Redis) {
	t.Helper()
	c := r.Client(r.Primary)
	defer c.Close()
	if keys, err := c.Keys(t.Context(), "*").Result(); err != nil || len(keys) > 0 {
		t.Errorf("keys = %q, %v; want none", keys, err)
	}
}

func TestGroup_WaitsForLateDriver(t *testing.T) {
	envtest.Idle(t) // the drivers must agree on the start within 100 ms
	const delay = time.Second
	all := options(t, 3)
	groups := join(t, all)
	before := time.Now()
	starts, last := make([]time.Time, len(groups)), make([]bool, len(groups))
	errs := concurrently(groups, func(i int, g *Group) (err error) {
		if i == 1 {
			time.Sleep(delay)
		}
		starts[i], err = g.Ready(t.Context())
		err = g.Stop(err)
		time.Sleep(time.Duration(i) * delay)
		last[i] = g.Leave()
		return err
	})
	for i, g := range groups {
		if errs[i] != nil || g.ID() != groups[0].ID() || last[i] != (i == 2) {
			t.Errorf("driver %d: error %v, ID %x, last %v; want the same ID, and driver 3 last", i+1, errs[i], g.ID(), last[i])
		}
		if starts[i].Sub(before) < delay*9/10 || starts[i].Sub(starts[0]).Abs() > delay/10 {
			t.Errorf("driver %d starts after %v, want all after the late one's %v", i+1, starts[i].Sub(before), delay)
		}
	}
	wantNoKeys(t, all[0].Redis)
}

func TestJoin_MissingDriver(t *testing.T) {
	all := options(t, 3)
	all[0].StartTimeout = 2 * time.Second
	_, errs := tryJoin(t, []Options{all[0], all[2]})
	wantIncomplete(t, errs, "driver 2 of 3 did not join within 2s")
	wantNoKeys(t, all[0].Redis)
}

func TestJoin_DifferentSettings(t *testing.T) {
	all := options(t, 2)
	all[1].Settings = map[string]string{"rate": "200"}
	_, errs := tryJoin(t, all)
	wantIncomplete(t, errs, "differ in rate")
}

func TestJoin_IgnoresKilledRun(t *testing.T) {
	all := options(t, 2)
	old := join(t, all)
	kill(old[0])
	kill(old[1])

	alone := all[0]
	alone.StartTimeout = time.Second
	_, errs := tryJoin(t, []Options{alone})
	wantIncomplete(t, errs, "driver 2 of 2 did not join")

	groups := join(t, all)
	defer kill(groups[0])
	defer kill(groups[1])
	if groups[0].ID() == old[0].ID() {
		t.Error("the new run has the ID of the killed one")
	}
}

func TestJoin_LeavesRunWithSameNameAlone(t *testing.T) {
	all := options(t, 2)
	groups := join(t, all)
	if _, err := Join(t.Context(), all[1]); err == nil || !strings.Contains(err.Error(), "is already running") {
		t.Errorf("got %v, want the second driver 2 refused", err)
	}
	if err := errors.Join(runUntilFailure(t, groups)...); err != nil {
		t.Errorf("the first run: %v", err)
	}
}

func TestGroup_InterruptedDriver(t *testing.T) {
	all := options(t, 3)
	groups := join(t, all)
	var wg sync.WaitGroup
	wg.Go(func() {
		_ = groups[0].Stop(context.Canceled)
		groups[0].Leave()
	})
	wantIncomplete(t, runUntilFailure(t, groups[1:]), "driver 1 of 3 was interrupted")
	wg.Wait()
	wantNoKeys(t, all[0].Redis)
}

func TestGroup_KilledDriver(t *testing.T) {
	all := options(t, 3)
	groups := join(t, all)
	kill(groups[2])
	wantIncomplete(t, runUntilFailure(t, groups[:2]), "driver 3 of 3 has stopped responding")
	wantNoKeys(t, all[0].Redis)
}

func TestGroup_SurvivesLostWrites(t *testing.T) {
	all := options(t, 2)
	groups := join(t, all)
	c := all[0].Redis.Client(all[0].Redis.Primary)
	defer c.Close()
	if err := c.FlushAll(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(runUntilFailure(t, groups)...); err != nil {
		t.Error(err)
	}
}
