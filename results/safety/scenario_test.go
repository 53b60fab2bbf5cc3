package safety

import (
	"strings"
	"testing"
)

func TestScenario_HistoryName(t *testing.T) {
	plain := Scenario{Scenario: "crash-steady", Path: "setnx"}
	if got := plain.HistoryName(3); got != "histories/crash-steady.setnx.3.jsonl.gz" {
		t.Errorf("got %q, want scenario, path and trial", got)
	}
	wait := Scenario{Scenario: "partition", Variant: "min-replicas", Path: "setnx-wait",
		Options: map[string]string{"round-trips": "2"}}
	want := "histories/partition.min-replicas.setnx-wait+round-trips=2.0.jsonl.gz"
	if got := wait.HistoryName(0); got != want {
		t.Errorf("name %q, want %q", got, want)
	}
	seen := map[string]Scenario{}
	for _, s := range []Scenario{plain, wait,
		{Scenario: "crash-steady", Path: "setnx", Options: map[string]string{"a": "x/y"}},
		{Scenario: "../../crash", Path: ".."}, {Scenario: "", Path: ""},
	} {
		name := strings.ToLower(s.HistoryName(1))
		if other, taken := seen[name]; taken {
			t.Errorf("%+v and %+v share %q", s, other, name)
		}
		seen[name] = s
		if base := strings.TrimPrefix(name, "histories/"); base == name || strings.ContainsAny(base, `/\ :*?"<>|`) {
			t.Errorf("%q is not a safe file name", name)
		}
	}
}
