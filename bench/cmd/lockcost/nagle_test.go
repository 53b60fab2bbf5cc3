package main

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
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

func TestRun_StatesOfTheReplica(t *testing.T) {
	envtest.Long(t)
	envtest.Linux(t)
	t.Parallel()
	needServers(t)
	for flags, want := range map[string][]string{
		"--paths setnx,fencing,setnx-wait":                                  {"setnx", "setnx-wait"},
		"--paths setnx,combined:token=ledger":                               {"setnx", "combined:token=ledger"},
		"--paths setnx,setnx-wait --replica-nagle=false":                    nil,
		"--paths setnx-wait --config " + configFile(t, "replica-nagle: no"): nil,
		"--paths setnx-wait --keys 50":                                      {"setnx-wait"},
	} {
		dir := filepath.Join(t.TempDir(), "run")
		summary, _ := callDone(t, strings.Fields("run --replica-rtt 2ms --rate 50 --rounds 1 --duration 300ms "+
			"--op-timeout 10s --wait-timeout 5s --nodes sentinel=0 --quiet --out "+dir+" "+flags)...)
		var got []string
		for _, e := range must(runstore.Runs.Load(dir))(t).Entries {
			if e.ReplicaNagle && e.Measures(latency.SpanAcquire) && e.Measures(latency.SpanJob) && len(e.Rounds) == 1 {
				got = append(got, e.Name())
			} else if e.ReplicaNagle {
				t.Errorf("%s: %s is not one round of the acquire and the job", flags, e.Label())
			}
		}
		if !slices.Equal(got, want) || strings.Contains(summary, "the best case for WAIT") != (want == nil) {
			t.Errorf("%s: got %q after a reconnection and\n%s\nwant %q, or else a note", flags, got, summary, want)
		}
	}
}

// In a pipeline, a WAIT that Nagle's algorithm holds back takes about two more round trips to the replica.
func TestRun_ReconnectedReplicaIsSlower(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Linux(t)
	needServers(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		dir := filepath.Join(t.TempDir(), "run")
		summary, _ := callDone(t, strings.Fields("run --paths setnx,setnx-wait --ledger-engine none --replica-rtt 5ms "+
			"--rate 500 --rounds 2 --duration 500ms --quiet --out "+dir)...)
		table := latency.Tables(must(runstore.Runs.Load(dir))(t).Entries)[0]
		p50 := func(c latency.Comparison) float64 {
			return float64(c.Find("setnx-wait").Summary[latency.SpanAcquire][results.P50].ValueNS)
		}
		if ratio := p50(table.Reconnected) / p50(table.Acquire); !(ratio > 1.25) {
			times.Errorf("WAIT takes %.2f times as long after a reconnection, want clearly longer\n%s", ratio, summary)
		}
	})
}
