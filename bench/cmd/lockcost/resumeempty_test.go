package main

import (
	"os"
	"path/filepath"
	"testing"

	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// A command that is killed before its first round leaves an empty record, which does not have its flags.
func TestResume_KilledBeforeTheFirstSave(t *testing.T) {
	t.Setenv("LOCKCOST_KEY_PREFIX", "exported:")
	for command, name := range map[string]string{
		"run": "run.json", "sweep": "run.json", "failover": "failover.json", "review": "review.json",
	} {
		dir := t.TempDir()
		must(0, os.WriteFile(filepath.Join(dir, name), nil, 0o600))(t)
		for range 2 { // the refusal must not make way for the defaults
			if status, stderr := callInterrupted(t, command, "--out", dir, "--quiet"); status != exitUsage {
				t.Errorf("%s: got status %d and %q, want 2", command, status, stderr)
			} else {
				checkSays(t, stderr, "nothing to resume", "repeat the first command")
			}
		}
	}

	dir := t.TempDir()
	must(0, os.WriteFile(filepath.Join(dir, "run.json"), nil, 0o600))(t)
	_, _, stderr := call(t, "run", "--out", dir, unreachable)
	checkSays(t, stderr, "nothing to resume, so only the flags of this command count", `127\.0\.0\.1:1`)
}

func TestResume_KilledInTheFirstRoundKeepsItsFlags(t *testing.T) {
	t.Setenv("LOCKCOST_REDIS", "127.0.0.1:1")
	killed := must(runstore.Runs.Create(t.TempDir()))(t)
	killed.Arguments = []string{unreachable, "--rounds=-7"} // the error shows that this was restored
	must(0, killed.Save(&latency.Record{Schema: latency.Schema, Interrupted: true}))(t)
	must(0, killed.Close())(t)
	wantUsageError(t, "--rounds -7", "run", "--out", killed.Name())
}
