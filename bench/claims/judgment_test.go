package claims

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"lockcost/results"
)

// example is a synthetic measurement and its expected verdict. The examples of a claim lie
// on both sides of each threshold.
type example struct {
	name     string
	measured fmt.Stringer
	want     results.ClaimVerdict
}

// examples returns the examples by claim ID.
func examples() map[string][]example {
	all := map[string][]example{}
	for _, some := range []map[string][]example{faultExamples(), timeExamples(), waitExamples(), guardExamples(),
		serviceExamples()} {
		maps.Copy(all, some)
	}
	return all
}

func TestJudge_Thresholds(t *testing.T) {
	all := examples()
	for _, c := range Catalog() {
		t.Run(c.ID, func(t *testing.T) {
			seen := map[results.ClaimVerdict]bool{}
			for _, e := range all[c.ID] {
				values, err := json.Marshal(e.measured)
				if err != nil {
					t.Fatal(err)
				}
				measured, j, err := c.Judge(values, largeMachine)
				if err != nil {
					t.Fatalf("%s: %v", e.name, err)
				}
				if j.Verdict != e.want {
					t.Errorf("%s: %s (%s), want %s", e.name, j.Verdict, j.Reason, e.want)
				}
				if j.Reason == "" || measured == "" {
					t.Errorf("%s: got reason %q and description %q, want both non-empty", e.name, j.Reason, measured)
				}
				if measured != e.measured.String() {
					t.Errorf("%s: after a JSON round trip got %q, want %q", e.name, measured, e.measured.String())
				}
				seen[j.Verdict] = true
			}
			for _, v := range []results.ClaimVerdict{results.Holds, results.DoesNotHold, results.NotRun} {
				if !seen[v] {
					t.Errorf("no example has the verdict %q", v)
				}
			}
		})
	}
}

// largeMachine is a machine with a CPU for every server.
var largeMachine = results.Environment{CPUs: 16}

// Three servers that share a CPU wait for each other. Their cost then says
// nothing about a machine where they do not.
func TestJudge_TooFewCPUs(t *testing.T) {
	pinned := func(servers ...int) results.Environment {
		return results.Environment{CPUs: 16, Placement: results.Placement{Pinned: true, ServerCPUs: servers}}
	}
	const costly, nothing = `{"p50": {"rounds": 2, "ratio": 12}, "p99": {"rounds": 2, "ratio": 9}}`, `{}`
	for _, c := range []struct {
		name    string
		machine results.Environment
		values  string
		want    results.ClaimVerdict
	}{
		{"two CPUs", results.Environment{CPUs: 2}, costly, results.Undecided},
		{"three CPUs", results.Environment{CPUs: 3}, costly, results.DoesNotHold},
		{"one CPU for the servers", pinned(1), costly, results.Undecided},
		{"three CPUs for the servers", pinned(1, 2, 3), costly, results.DoesNotHold},
		{"nothing measured", pinned(1), nothing, results.NotRun},
	} {
		if _, j, err := zookeeperCost.Judge(json.RawMessage(c.values), c.machine); err != nil || j.Verdict != c.want ||
			j.Reason == "" {
			t.Errorf("%s: %s (%s), want %s; %v", c.name, j.Verdict, j.Reason, c.want, err)
		}
	}
}

func TestExamples_KnownClaims(t *testing.T) {
	for id := range examples() {
		if _, err := Find(id); err != nil {
			t.Errorf("examples for unknown claim %q", id)
		}
	}
}

func TestJudge_WrongValues(t *testing.T) {
	if _, _, err := waitCost.Judge(json.RawMessage(`{"trials": 3}`), largeMachine); err == nil {
		t.Error("got no error for the values of another claim")
	}
}

func conclusive(n int) trialCount { return trialCount{Trials: n} }

func tooFew() trialCount {
	return trialCount{Trials: minTrials - 1, Inconclusive: 4, LastReason: "the proxy was bypassed"}
}

// A missing value must not be printed as zero.
func TestString_NoSamples(t *testing.T) {
	for _, m := range []fmt.Stringer{
		waitCosts{}, waitTimes{}, serviceCost{}, list[acquireLatency]{{Path: "setnx", TotalRuns: 4}},
		replicationWindows{Windows: []window{{RatePerS: 1000}}},
		sharedRates{SharedBottleneck: results.BottleneckDriver, PooledBottleneck: results.BottleneckDriver},
	} {
		if text := m.String(); strings.Contains(text, "0 ns") || strings.Contains(text, " 0/s") {
			t.Errorf("%T: got %q, want no zero value", m, text)
		}
	}
}
