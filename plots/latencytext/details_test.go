package latencytext

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

func TestNotes_WarnOnceForAllPaths(t *testing.T) {
	r := fourPaths()
	for i := range r.Entries {
		for j := range 2 {
			r.Entries[i].Rounds[j].Warnings = []string{fmt.Sprintf("replica RTT: median %d ms, target 1 ms", 2+i+j)}
		}
	}
	got := slices.DeleteFunc(notes(r), func(note string) bool { return !strings.Contains(note, "replica RTT") })
	if len(got) != 1 || !strings.Contains(got[0], "other measurements, in 2 rounds, for example: replica RTT: median 2") {
		t.Errorf("got %q, want one note about all paths and two rounds", got)
	}
}

func TestNotes_StoredRunWasKeptAwake(t *testing.T) {
	r := fourPaths()
	if err := json.Unmarshal([]byte(`{"placement": {"kept_awake": true}}`), &r.Environment); err != nil {
		t.Fatal(err)
	}
	const want = "A loop at idle priority kept the servers' CPU from halting."
	if got := notes(r); !slices.Contains(got, want) {
		t.Errorf("got %q, want %q among them", got, want)
	}
}

// The sweep inside a review is one that was not given the time of a payment.
func TestProvision_HeldPoolNeedsThePaymentsTime(t *testing.T) {
	r := resultstest.Sweep()
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	r.Capacity[2].HoldsTransaction, r.Capacity[2].LedgerPool.Size = true, 777
	for _, review := range []bool{false, true} { // a review knows the time, even if it is 0
		got := fmt.Sprint(Sweep{Record: r, Review: review}.Provision().Rows)
		if strings.Contains(got, "777") != review || strings.Contains(got, "sweep with --hold") == review {
			t.Errorf("review %v: got %s, want a size only for the review", review, got)
		}
	}
}
