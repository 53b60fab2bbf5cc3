package env_test

import (
	"errors"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/database"
)

func TestBudget(t *testing.T) {
	limit := database.Limit{Name: "maxclients", Max: 130, Used: 30}
	for name, c := range map[string]struct {
		limit                database.Limit
		allowed, pools, want int // a want of 0 is an error; 4 connections are kept out of the pools
	}{
		"no limit":               {database.Limit{}, 0, 1, 200},
		"only the flag":          {database.Limit{}, 20, 1, 16},
		"a third of the free":    {limit, 0, 1, 29},
		"more with the flag":     {limit, 60, 1, 56},
		"never all":              {limit, 100, 1, 76},
		"shared between pools":   {limit, 0, 2, 14},
		"less than all need":     {limit, 0, 4, 0},
		"the server has no room": {database.Limit{Name: "maxclients", Max: 30, Used: 30}, 50, 1, 0},
	} {
		got, err := env.NewBudget("Redis", c.limit, c.allowed).Size(c.pools, 10, 200)
		if got != c.want || errors.Is(err, env.ErrBudget) != (c.want == 0) {
			t.Errorf("%s: Size = %d, %v; want %d", name, got, err, c.want)
		}
	}
}

func TestBudget_AdvisesTheFlagOnlyIfItHelps(t *testing.T) {
	limit := database.Limit{Name: "max_connections", Max: 100}
	for _, c := range []struct {
		allowed, drivers, need int
		want                   bool
	}{{0, 1, 76, true}, {0, 1, 77, false}, {0, 2, 36, true}, {0, 2, 37, false}, {50, 1, 76, true}, {80, 1, 77, false}} {
		_, err := env.NewBudget("the ledger", limit, c.allowed).Split(c.drivers, "drivers").Size(1, c.need, c.need)
		if err == nil || strings.Contains(err.Error(), "--max-connections") != c.want {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
