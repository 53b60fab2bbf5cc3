package env_test

import (
	"errors"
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
