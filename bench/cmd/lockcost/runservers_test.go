package main

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockcost/bench"
	"lockcost/workloads"
)

// planOf is the plan that flags of run come to, without starting anything.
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

// Of all paths the one that waits for disks is left out where nobody is to wait
// for one; asked for by its name, it is refused.
func TestRunFlags_RelaxedDurability(t *testing.T) {
	plan, err := planOf(t, "--paths", "all", "--durability", "relaxed")
	if err != nil {
		t.Fatal(err)
	}
	if slices.ContainsFunc(plan.Paths, workloads.Path.Synced) || len(plan.Paths) < 5 {
		t.Errorf("%d paths, with one that waits for disks", len(plan.Paths))
	}
	if len(plan.Skipped) != 1 || !strings.HasPrefix(plan.Skipped[0], "path waitaof: it waits for disks") {
		t.Errorf("not run: %q", plan.Skipped)
	}
	if _, err := planOf(t, "--paths", "setnx,waitaof", "--durability", "relaxed"); err == nil {
		t.Error("waitaof was accepted by its name")
	}
}
