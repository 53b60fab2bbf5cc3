package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockcost/bench"
	"lockcost/workloads"
)

// planOf returns the plan for the flags of run, without starting anything.
func planOf(t *testing.T, args ...string) (bench.Plan, error) {
	t.Helper()
	plan := bench.DefaultPlan()
	f, c := &runFlags{plan: &plan}, &cobra.Command{}
	f.output.flags(c)
	f.flags(c)
	if err := c.ParseFlags(args); err != nil {
		t.Fatal(err)
	}
	err := f.check(c)
	return plan, err
}

// Without fsync, waitaof is skipped by "all" and rejected if it is named.
func TestRunFlags_RelaxedDurability(t *testing.T) {
	plan, err := planOf(t, "--paths", "all", "--durability", "relaxed")
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(plan.Paths, workloads.Path.Synced) || len(plan.Paths) < 5 {
		t.Errorf("got %d paths, want at least 5 and none that needs fsync", len(plan.Paths))
	}
	if len(plan.Skipped) != 1 || !strings.HasPrefix(plan.Skipped[0], "path waitaof: needs fsync") {
		t.Errorf("not run: %q", plan.Skipped)
	}
	if _, err := planOf(t, "--paths", "setnx,waitaof", "--durability", "relaxed"); err == nil {
		t.Error("--paths waitaof: got no error, want one")
	}
}
