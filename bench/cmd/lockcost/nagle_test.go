package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"lockcost/env/envtest"
)

func TestRun_EveryResultNamesNagle(t *testing.T) {
	envtest.Long(t)
	envtest.Linux(t)
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "run")
	summary, _ := callDone(t, "run", "--out", dir, "--paths", "setnx,setnx-wait", "--ledger-engine", "none",
		"--replica-rtt", "20ms", "--replica-nagle", "--rate", "200", "--rounds", "2", "--duration", "500ms", "--quiet")
	checkSays(t, summary, "Nagle's")
	callDone(t, "plot", dir)
	for _, name := range []string{
		"run.json", "summary.csv", "bench.txt", "setnx-wait.hlog", "cost.svg", "percentiles.svg",
	} {
		if content := must(os.ReadFile(filepath.Join(dir, name)))(t); !regexp.MustCompile(`Nagle|[_-]nagle`).Match(content) {
			t.Errorf("%s does not name Nagle's algorithm", name)
		}
	}
}
