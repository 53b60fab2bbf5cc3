package review

import (
	"slices"
	"strings"
	"testing"

	"lockcost/results/safety"
	"lockcost/workloads"
)

func TestDesigns(t *testing.T) {
	const unlocked = "optimistic:provider-key=order-intent"
	var payment safety.Application
	for name, c := range map[string]struct{ got, want []string }{
		"payment": {Designs("redisson", "none", "no", payment), []string{
			"redisson", "redisson:guard=conditional:provider-key=order-intent", unlocked,
		}},
		"database": {Designs("setnx", "none", "no", safety.Application{DatabaseOnly: true}), []string{
			"setnx", "setnx:guard=conditional", "optimistic",
		}},
		"guarded today": {Designs("spring", "unique", "no", payment), []string{
			"spring:guard=unique", "spring:guard=unique:provider-key=order-intent", unlocked,
		}},
		"insert before the payment": {Designs("setnx", "marker", "no", payment), []string{
			"setnx:guard=marker", "setnx:guard=conditional:provider-key=order-intent", unlocked,
		}},
		"tokens from the ledger": {Designs("spring", "token:token=ledger", "no", payment), []string{
			"spring:guard=token:token=ledger", "spring:guard=conditional:provider-key=order-intent", unlocked,
		}},
		"safe today": {Designs("spring", "conditional", "intent", payment), []string{
			"spring:guard=conditional:provider-key=intent", "optimistic:provider-key=intent",
		}},
		"a key without an intent": {Designs("setnx", "conditional", "yes", payment), []string{
			"setnx:guard=conditional:provider-key=yes", "setnx:guard=conditional:provider-key=order-intent", unlocked,
		}},
		"no keys": {Designs("setnx", "none", "no", safety.Application{NoProviderKeys: true}), []string{"setnx"}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}

func TestPlan_SweepHasTheServicesForm(t *testing.T) {
	const rest = " fencing insert-first order-intent"
	for _, c := range []struct {
		lock string
		pool int
		want string
	}{
		{"setnx", 8, "setnx setnx-then-wait setnx-wait"},
		{"setnx-wait:round-trips=2", 8, "setnx setnx-then-wait setnx-wait"},
		{"setnx-wait", workloads.SharedPool, "setnx setnx-then-wait"},
		{"setnx-wait:guard=claim:round-trips=1", workloads.SharedPool, "setnx setnx-wait:round-trips=1 setnx-then-wait"},
		{"setnx-then-wait:pool=4", 8, "setnx setnx-then-wait:pool=4 setnx-then-wait setnx-wait"},
	} {
		p := DefaultPlan()
		p.Paths, p.Pool = builtIn(c.lock), c.pool
		var got []string
		for _, path := range p.capacity().Paths {
			got = append(got, path.Label())
		}
		if strings.Join(got, " ") != c.want+rest {
			t.Errorf("%s with the pool %d: got %q, want %s", c.lock, c.pool, got, c.want+rest)
		}
	}
}

func TestPlan_SweepsTheIntentThatTheServiceKeeps(t *testing.T) {
	p := DefaultPlan()
	p.Paths = builtIn("redlock:guard=conditional:provider-key=intent")
	if swept := p.swept(); swept[len(swept)-1].Label() != "intent" {
		t.Errorf("got %s, want the intent that is made in the job", swept[len(swept)-1].Label())
	}
}

// measureCost relies on this order, and a service that is not advised an intent must not wait for its measurement.
func TestPlan_CostsMatchTheRecord(t *testing.T) {
	for _, databaseOnly := range []bool{false, true} {
		p := DefaultPlan()
		p.Paths, p.DatabaseOnly = builtIn("setnx"), databaseOnly
		var measured, recorded []string
		for _, path := range p.cost().Paths {
			measured = append(measured, path.Label())
		}
		for _, remedy := range newRecord(p).Costs() {
			recorded = append(recorded, remedy.Path)
		}
		if !slices.Equal(measured, recorded) || slices.Contains(measured, "intent") == databaseOnly ||
			slices.Contains(measured, "order-intent") == databaseOnly || p.cost().Check() != nil {
			t.Errorf("database only %v: measures %q (%v), and records %q", databaseOnly, measured, p.cost().Check(), recorded)
		}
	}
}

func TestPlan_HotKeys(t *testing.T) {
	p := DefaultPlan()
	p.Paths, p.Keys, p.HotShare = workloads.All()[:2], 2, 0.01
	if c := p.hotKeys(); c.Rate/float64(c.Keys) != 5 || c.Keys != 20 || len(c.Paths) != 1 || c.Check() != nil {
		t.Errorf("got %v/s on %d keys (%v), want 5/s on each of 20", c.Rate, c.Keys, c.Check())
	}
	p.HotShare = 0.03
	withIntent := p
	withIntent.Paths = builtIn("intent")
	if p.checkHotKeys() != nil || withIntent.checkHotKeys() == nil {
		t.Error("want 15 orders a second on a key accepted for one call of 40 ms, and refused for two")
	}
	p.HotShare = 0.05
	if p.checkHotKeys() == nil {
		t.Error("got no error for 25 orders a second on a key that each holds for 40 ms")
	}
}
