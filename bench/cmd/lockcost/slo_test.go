package main

import (
	"errors"
	"strings"
	"testing"

	"lockcost/results/assessment"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/runstore"
)

func TestEnforceSLOs_ExitStatus(t *testing.T) {
	record := must(runstore.Runs.Load("../../../results/reference/charge"))(t)
	skipped := []string{"path waitaof: needs fsync"}
	for _, c := range []struct {
		slos, skipped []string
		want          int
	}{
		{nil, skipped, exitOK},
		{[]string{"p99=500ms"}, nil, exitOK},
		{[]string{"p99=500ms"}, skipped, exitInconclusive},
		{[]string{"p99=500ms", "p50=1us"}, skipped, exitViolation},
	} {
		record.Plan.NotRun = c.skipped
		got := exitOK
		record.SLOChecks = analysis.CheckSLOs(record, must(parseSLOs(c.slos))(t))
		err := enforceSLOs(record, c.slos != nil)
		if status, ok := errors.AsType[*statusError](err); ok {
			got = status.status
		}
		if got != c.want {
			t.Errorf("SLOs %v, skipped %v: got status %d (%v), want %d", c.slos, c.skipped, got, err, c.want)
		}
	}
}

func TestEnforceSLOs_SweepThatSkipsADefaultPath(t *testing.T) {
	record := must(assessment.Reviews.Load("../../../results/reference/review"))(t).Sweep
	record.Plan.NotRun = []string{"too few replicas are online"}
	if err := enforceSLOs(record, false); err != nil {
		t.Errorf("without --slo: got %v, want the status of a run", err)
	}
	if status, ok := errors.AsType[*statusError](enforceSLOs(record, true)); !ok || status.status != exitInconclusive {
		t.Errorf("with --slo: got %v, want it inconclusive", status)
	}
	var summary strings.Builder
	if err := writeRun(&summary, record, false); err != nil || !strings.Contains(summary.String(), "All that were run") {
		t.Errorf("got %v, want no claim about all paths:\n%s", err, &summary)
	}
}
