package main

import (
	"os"
	"path/filepath"
	"testing"

	"lockcost/bench/review"
	"lockcost/results/assessment"
	"lockcost/results/resultstest"
)

func TestReview_ReportsAStageThatCannotBeLoaded(t *testing.T) {
	record := resultstest.Reference[assessment.Review](t, "review/review.json")
	record.Interrupted = true
	for _, file := range []string{"sweep/run.json", "screening/failover.json"} {
		dir := must(assessment.Reviews.Create(t.TempDir()))(t)
		must(0, dir.Save(record))(t)
		must(0, dir.Close())(t)
		must(0, os.Mkdir(filepath.Dir(dir.Path(file)), 0o755))(t)

		must(0, os.WriteFile(dir.Path(file), nil, 0o644))(t)
		if measured, err := review.Measured(dir.Name()); measured || err != nil {
			t.Errorf("%s was never saved: got %v and %v, want nothing measured", file, measured, err)
		}

		must(0, os.WriteFile(dir.Path(file), []byte(`{"schema": `), 0o644))(t)
		status, _, stderr := call(t, "review", "--out", dir.Name())
		checkSays(t, stderr, "cannot resume", file+" is incomplete or corrupt")
		if _, err := assessment.Reviews.Load(dir.Name()); status != exitUsage || err != nil {
			t.Errorf("%s: got exit status %d and %v, want %d and the review as it was", file, status, err, exitUsage)
		}
	}
}
