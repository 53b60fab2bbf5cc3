package latencytext

import (
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestServerNotes_Forks(t *testing.T) {
	fork := func(ns int64) results.ServerReport {
		return results.ServerReport{Server: "primary", Forks: 1, ForkMaxNS: ns}
	}
	c := resultstest.Sweep()
	c.Environment.Reports.Extend(fork(300_000))
	if notes := serverNotes(c.Environment); len(notes) > 0 {
		t.Errorf("notes about a short fork = %q, want none", notes)
	}
	c.Environment.Reports.Extend(fork(85_100_000))
	var out strings.Builder
	err := WriteSweep(&out, c, false)
	if got := out.String(); err != nil || !strings.Contains(got, "forked 2 times") || !strings.Contains(got, "85.1") {
		t.Errorf("WriteSweep() = %v, want both forks and the longer duration in:\n%s", err, got)
	}
}
