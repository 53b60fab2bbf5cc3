package workloads

import (
	"errors"
	"strings"
	"testing"

	"lockcost/env"
)

func TestPoolSize(t *testing.T) {
	library := []Path{mustFind(t, "setnx"), mustFind(t, "redisson")}
	both := Demand{Need: 4, Want: 20, WaitNeed: 10, WaitWant: 110, Paths: []Path{library[0], mustFind(t, "setnx-wait")}}
	for name, c := range map[string]struct {
		path            string
		server          env.Kind
		demand          Demand
		workers, budget int
		want            int // 0 for env.ErrBudget
	}{
		"what is wanted":      {"setnx", env.KindRedis, Demand{Need: 4, Want: 40}, 1000, 0, 40},
		"the workers":         {"setnx", env.KindRedis, Demand{Need: 4, Want: 40}, 8, 0, 8},
		"most for Redis":      {"setnx", env.KindRedis, Demand{}, 1000, 0, maxRedisPool},
		"most for Redlock":    {"redlock", env.KindRedis, Demand{}, 1000, 0, maxRedlockPool},
		"default for ledger":  {"setnx", env.KindLedger, Demand{}, 1000, 0, defaultLedgerPool},
		"another service":     {"setnx", "postgres", Demand{Need: 4}, 1000, 34, 30},
		"share of the budget": {"setnx", env.KindRedis, Demand{Need: 4, Want: 40, Clients: 3}, 1000, 34, 10},
		"beside a library":    {"setnx", env.KindRedis, Demand{Need: 4, Want: 40, Paths: library}, 1000, 74, 6},
		"too small a budget":  {"setnx", env.KindRedis, Demand{Need: 11, Want: 40, Clients: 3}, 1000, 30, 0},
		"more if needed":      {"setnx", env.KindRedis, Demand{Need: 600, Want: 1600}, 1000, 0, 600},
		"with WAIT":           {"setnx-wait", env.KindRedis, both, 1000, 76, 60},
		"beside WAIT":         {"setnx", env.KindRedis, both, 1000, 76, 12},
		"the option":          {"setnx:pool=3", env.KindRedis, Demand{Need: 4, Want: 40}, 1000, 0, 3},
	} {
		stack := &env.Stack{Budgets: map[env.Kind]env.Budget{c.server: {Connections: c.budget}}}
		s := Settings{Workers: c.workers, Demands: map[env.Kind]Demand{c.server: c.demand}}
		got, err := mustFind(t, c.path).PoolSize(stack, s, c.server)
		if got != c.want || errors.Is(err, env.ErrBudget) != (c.want == 0) {
			t.Errorf("%s: got %d, %v; want %d", name, got, err, c.want)
		}
	}
}

func TestPoolSize_AdviceNamesThePathWithThePool(t *testing.T) {
	stack := &env.Stack{Budgets: map[env.Kind]env.Budget{env.KindRedis: {Connections: 20}}}
	for path, want := range map[string]string{
		"setnx-then-wait:pool=12": "or list setnx-then-wait:pool=N in --paths",
		"combined:pool=12":        "or list combined:pool=N in --paths",
		"setnx-then-wait":         "or lower --instances: ", // a pool would only add connections
	} {
		demand := Demand{Need: 1, Paths: []Path{mustFind(t, "setnx"), mustFind(t, path)}}
		s := Settings{Workers: 100, Instances: 30, Pool: SharedPool, Demands: map[env.Kind]Demand{env.KindRedis: demand}}
		if err := s.CheckDemands(stack); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", path, err, want)
		}
	}
}

func TestWithRoundTrips_FromASharedConnectionToAPool(t *testing.T) {
	for name, want := range map[string]string{
		"setnx": "setnx", "redisson": "redisson", "setnx-then-wait": "setnx-then-wait",
		"setnx-wait": "setnx-wait:round-trips=2", "setnx-wait:round-trips=1": "setnx-wait:round-trips=1",
	} {
		p := mustFind(t, name)
		if got := p.WithRoundTrips(Settings{}, p.AcquireRoundTrips(Settings{Pool: SharedPool})).Label(); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
