package text

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

func TestWrite_WidthAndContent(t *testing.T) {
	run, degraded := resultstest.Reference[results.Record](t, "charge/run.json"),
		resultstest.Reference[results.Record](t, "charge/run.json")
	degraded.Interrupted = true
	degraded.Paths = append(degraded.Paths, resultstest.FailingPath())
	degraded.Plan.NotRun = []string{"waitaof: this Redis has no WAITAOF"}
	bad := &degraded.Paths[2].Runs[1]
	bad.Verdict, bad.Reasons, bad.Warnings = results.Invalid, []string{"driver stalled"}, []string{"drift: it went up"}
	if err := analysis.Summarize(degraded.Paths); err != nil {
		t.Fatal(err)
	}
	failovers, sweep := resultstest.Reference[results.Failover](t, "failover/matrix/failover.json"),
		resultstest.Reference[results.Capacity](t, "capacity/capacity.json")
	for name, c := range map[string]struct {
		write func(io.Writer) error
		want  []string
	}{
		"summary": {func(w io.Writer) error { return WriteSummary(w, run) }, []string{"1,000 jobs/s", "rounds", "Cheapest"}},
		"run": {func(w io.Writer) error { return WriteDetails(w, degraded) }, []string{
			"INTERRUPTED", "ledger commits not synced", "ledger RTT 1 ms", "1 invalid", "driver stalled", "in 1 run: drift",
			"Errors of etcd: 5,900 connection refused, 100 timeout.", "waitaof: this Redis has no WAITAOF"}},
		"scenarios": {func(w io.Writer) error { return WriteFailover(w, failovers, true) }, []string{
			"crash-steady: the primary is killed under load"}},
		"sweep": {func(w io.Writer) error {
			return WriteSweep(w, sweep)
		}, []string{"acquire P99 ≤ 5.00 ms", "lock alone", "whole job", "× RTT"}},
		"nothing": {func(w io.Writer) error { return WriteDetails(w, &results.Record{}) }, nil},
	} {
		var out strings.Builder
		if err := c.write(&out); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > width || strings.HasSuffix(line, " \n") {
				t.Errorf("%s: %d columns: %q", name, n, line)
			}
		}
		output := strings.Join(strings.Fields(out.String()), " ")
		for _, want := range c.want {
			if !strings.Contains(output, want) {
				t.Errorf("%s lacks %q:\n%s", name, want, out.String())
			}
		}
	}
}

// testClaims returns a record with one claim for each verdict, and with markup.
func testClaims() *results.Claims {
	c := &results.Claims{}
	for _, v := range results.ClaimVerdicts {
		c.Claims = append(c.Claims, results.Claim{
			ID: strings.ReplaceAll(string(v), " ", "-"), Statement: "It is *so* | <always>.",
			Measured: "3 of 4 `times`, 1.20 ms.",
			Verdict:  v, Reason: "what was measured says so",
		})
	}
	return c
}

func TestMarkdown_Escaping(t *testing.T) {
	var out strings.Builder
	if err := WriteClaimsPage(&out, testClaims()); err != nil {
		t.Fatal(err)
	}
	checkGolden(t, "claims.md.txt", out.String())
}
