package main

import (
	"errors"
	"testing"

	"lockcost/results/store"
)

func TestEnforceSLOs_ExitStatus(t *testing.T) {
	record, err := store.Runs.Load("../../../results/reference/charge")
	if err != nil {
		t.Fatal(err)
	}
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
		f := runFlags{output: output{quiet: true}}
		if f.slos, err = parseSLOs(c.slos); err != nil {
			t.Fatal(err)
		}
		record.Plan.NotRun = c.skipped
		got := exitOK
		err := f.enforceSLOs(nil, record)
		if status, ok := errors.AsType[*statusError](err); ok {
			got = status.status
		}
		if got != c.want {
			t.Errorf("SLOs %v, skipped %v: got status %d (%v), want %d", c.slos, c.skipped, got, err, c.want)
		}
	}
}
