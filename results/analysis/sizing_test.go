package analysis

import (
	"math"
	"testing"

	"lockcost/results"
)

func TestPoissonQuantile(t *testing.T) {
	for _, c := range []struct {
		mean, q float64
		want    int
	}{{0, 0.999, 0}, {0.001, 0.5, 0}, {1, 0.5, 1}, {1, 0.999, 5}, {10, 0.5, 10}, {10, 0.999, 21}, {100, 0.999, 132},
		{10_000, 0.999, 10_310}} {
		if got := poissonQuantile(c.mean, c.q); got != c.want {
			t.Errorf("mean %v, q %v: %d, want %d", c.mean, c.q, got, c.want)
		}
	}
}

func TestSizeFor(t *testing.T) {
	cpu, in, out, replicated, seen := 100_000.0, 200.0, 50.0, 150.0, 9
	path := results.Path{Path: "setnx", Conditions: results.Conditions{RatePerS: 1000, Effect: results.EffectCharge},
		Runs: []results.Run{{
			Verdict: results.Valid,
			Connections: map[string]results.Connections{results.LockPool: {Mean: 1, P999: &seen},
				results.LedgerPool: {Mean: 10}},
			Resources: map[string]results.Resources{
				"primary": {CPUNS: &cpu, BytesIn: &in, BytesOut: &out, ReplicationBytes: &replicated},
				"etcd-1":  {CPUNS: &cpu}, "etcd-2": {CPUNS: &cpu},
			},
		}}}
	s := SizeFor(path, 10_000)
	if s == nil {
		t.Fatal("no sizing")
	}
	if s.Connections[results.LockPool] != 21 || s.Connections[results.LedgerPool] != 132 {
		t.Errorf("connections at ten times the rate: got %v, want 21 and 132", s.Connections)
	}
	if same := SizeFor(path, 1000); same.Connections[results.LockPool] != seen {
		t.Errorf("got %d connections, want the measured %d", same.Connections[results.LockPool], seen)
	}
	if primary := s.Servers["primary"]; math.Abs(*primary.Cores-0.1) > 1e-9 || *primary.BytesPerS != 400_000 {
		t.Errorf("primary: got %v cores and %v B/s, want 0.1 and 400000", *primary.Cores, *primary.BytesPerS)
	}
	if etcd := s.Servers["etcd"]; math.Abs(*etcd.Cores-0.2) > 1e-9 || etcd.BytesPerS != nil {
		t.Errorf("etcd: got %v cores and %v B/s, want 0.2 and nil", *etcd.Cores, etcd.BytesPerS)
	}
	lockOnly := path
	lockOnly.Effect = results.EffectNone
	if SizeFor(lockOnly, 1000) != nil {
		t.Error("a path that did not do the job has a sizing")
	}
	path.Runs[0].Verdict = results.Saturated
	if SizeFor(path, 1000) != nil {
		t.Error("a path that did not keep up has a sizing")
	}
}
