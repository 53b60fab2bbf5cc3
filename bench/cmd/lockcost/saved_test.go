package main

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"testing"

	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// testdata/saved has the first two rounds of a sweep by each version. Add one when the schema changes.
func TestPlot_EveryVersion(t *testing.T) {
	t.Parallel()
	// The table of steps has the P99s even of a sweep on a busy machine, which the first table leaves out.
	const p99 = ` +lock +\S+ +\S+ ms +(– +)?[\d.]+ [mµ]s `
	measured := regexp.MustCompile(`(?s)\n  setnx` + p99 + `.*\n  setnx-wait` + p99)
	for _, schema := range append([]string{latency.Schema}, runstore.Runs.Earlier...) {
		dir, figures := t.TempDir(), t.TempDir()
		must(0, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", "saved", path.Base(schema)))))(t)
		status, stdout, stderr := call(t, "plot", dir, "--details", "--out", figures)
		if _, err := os.Stat(filepath.Join(figures, "rate.svg")); err != nil || !measured.MatchString(stdout) {
			t.Errorf("%s: got status %d and %v, want a figure and the P99s:\n%s%s", schema, status, err, stdout, stderr)
		}
		if schema != latency.Schema {
			if status, _, stderr := call(t, "sweep", "--out", dir); status != exitOK {
				checkSays(t, stderr, "use the lockcost that wrote it")
			} else {
				t.Errorf("%s was resumed, so its rounds are mixed with those of this version", schema)
			}
		}
	}
}
