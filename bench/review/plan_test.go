package review

import (
	"slices"
	"testing"

	"lockcost/workloads"
)

func TestCandidates(t *testing.T) {
	for name, c := range map[string]struct{ got, want []string }{
		"payment": {Candidates("redisson", "none", false, false), []string{
			"redisson", "redisson:guard=conditional", "redisson:guard=claim", "redisson:guard=conditional:provider-key=yes",
		}},
		"database": {Candidates("setnx", "none", false, true), []string{
			"setnx", "setnx-wait", "setnx:guard=conditional", "setnx:guard=unique",
		}},
		"guarded today": {Candidates("spring", "unique", false, false), []string{
			"spring:guard=unique", "spring:guard=conditional", "spring:guard=claim",
			"spring:guard=unique:provider-key=yes", "spring:guard=conditional:provider-key=yes",
		}},
		"safe today": {Candidates("spring", "conditional", true, false), []string{
			"spring:guard=conditional:provider-key=yes", "spring:guard=claim:provider-key=yes",
		}},
	} {
		if !slices.Equal(c.got, c.want) {
			t.Errorf("%s: got %q, want %q", name, c.got, c.want)
		}
	}
}

func TestPlan_HotKeys(t *testing.T) {
	p := DefaultPlan()
	p.Candidates, p.Keys, p.HotShare = workloads.All()[:2], 2, 0.01
	if c := p.hotKeys(); c.Rate/float64(c.Keys) != 5 || c.Keys != 20 || len(c.Paths) != 1 || c.Check() != nil {
		t.Errorf("got %v/s on %d keys (%v), want 5/s on each of 20", c.Rate, c.Keys, c.Check())
	}
	if p.HotShare = 0.05; p.checkHotKeys() == nil {
		t.Error("got no error for 25 orders a second on a key that each holds for 40 ms")
	}
}
