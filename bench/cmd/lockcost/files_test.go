package main

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockcost/env/process/processtest"
	"lockcost/plots"
	"lockcost/results/latency"
	"lockcost/results/latency/merge"
	"lockcost/results/latency/runstore"
	"lockcost/results/safety"
)

// unreachable is a Redis that refuses connections.
const unreachable = "--redis=127.0.0.1:1"

// callInterrupted runs a command that is interrupted before it can start a server.
func callInterrupted(t *testing.T, args ...string) (status int, stderr string) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	var out strings.Builder
	return run(ctx, args, io.Discard, &out), out.String()
}

func TestOut_RefusesTakenNames(t *testing.T) {
	const ofRun = "bench.txt summary.csv setnx.hlog input.sha256"
	drill := &safety.Drill{Paths: []safety.DrillPath{{Path: "setnx"}}, BucketNS: 1e9}
	ofDrill := "histories"
	for _, file := range must(plots.Draw(drill, t.TempDir()))(t)[0].Files {
		ofDrill += " " + filepath.Base(file)
	}
	for command, names := range map[string]string{
		"run " + unreachable:              ofRun,
		"run --driver=1/2 " + unreachable: ofRun + " driver-1/bench.txt",
		"sweep":                           ofRun,
		"failover":                        "histories histories/notes",
		"drill " + unreachable:            ofDrill,
		"review":                          "review.md review.html review.svg sweep screening matrix timing cost hot-keys",
	} {
		for name := range strings.FieldsSeq(names) {
			dir := t.TempDir()
			file := filepath.Join(dir, name)
			must(0, os.MkdirAll(filepath.Dir(file), 0o700))(t)
			must(0, os.WriteFile(file, []byte("mine"), 0o600))(t)
			status, stderr := callInterrupted(t, append(strings.Fields(command), "--out", dir)...)
			if content, _ := os.ReadFile(file); !strings.Contains(stderr, name) || string(content) != "mine" {
				t.Errorf("%s: got status %d and %q, and %s has %q; want it named and kept", command, status, stderr, name, content)
			}
			if left := must(os.ReadDir(dir))(t); len(left) != 1 {
				t.Errorf("%s beside %s has left %v", command, name, left)
			}
		}
	}
}

func TestMerge_RefusesTakenNames(t *testing.T) {
	t.Parallel()
	measured, dir := t.TempDir(), t.TempDir()
	callDone(t, shortGate("--redis", processtest.Redis(t), "--rate=50", "--rounds=1", "--driver=1/1",
		"--out", measured)...)
	must(0, os.Rename(merge.DriverDir(measured, 1), merge.DriverDir(dir, 1)))(t)
	file := filepath.Join(dir, "summary.csv")
	must(0, os.Symlink("elsewhere", file))(t)
	wantUsageError(t, file+" already exists", "merge", dir)
	must(0, os.Remove(file))(t)
	call(t, "merge", dir) // so short a run is inconclusive
	must(os.Stat(file))(t)
}

// The shell creates run.json before lockcost starts, as in: lockcost run --out . --format json > run.json
func TestOut_EmptyRecordOwnsNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	must(0, os.WriteFile("run.json", nil, 0o600))(t)
	must(0, os.WriteFile("bench.txt", []byte("mine"), 0o600))(t)
	wantUsageError(t, "bench.txt already exists", "run", unreachable, "--out", ".")
	must(os.Stat("bench.txt"))(t)
}

// A run was killed in its first round, the user has since added a log, and resuming fails.
func TestOut_RemovesOnlyItsOwnLogs(t *testing.T) {
	t.Chdir(t.TempDir())
	killed := must(runstore.Runs.Create("."))(t)
	killed.Arguments = []string{unreachable}
	record := &latency.Record{Schema: latency.Schema, Interrupted: true, Entries: []latency.Entry{{Path: "setnx"}}}
	must(0, killed.Save(record))(t)
	must(0, killed.Close())(t)
	for _, name := range []string{"setnx.hlog", "wrk2.hlog"} {
		must(0, os.WriteFile(name, nil, 0o600))(t)
	}
	status, _, stderr := call(t, "run", "--out", ".")
	if left := must(filepath.Glob("*"))(t); status != exitFailed || !slices.Equal(left, []string{"wrk2.hlog"}) {
		t.Errorf("got status %d and %q, and then %v; want only wrk2.hlog", status, stderr, left)
	}
}

func TestOut_RemovesOnlyItsOwnDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	must(0, os.Mkdir("empty", 0o700))(t)
	must(0, os.Symlink(t.TempDir(), "link"))(t)
	for _, command := range []string{"run", "drill"} {
		for dir, stays := range map[string]bool{"empty": true, "link": true, "new": false} {
			status, _, stderr := call(t, command, unreachable, "--out", dir)
			if files, err := os.ReadDir(dir); status != exitFailed || (err == nil) != stays || len(files) > 0 {
				t.Errorf("%s --out %s: got status %d and %q, and then %v, %v", command, dir, status, stderr, files, err)
			}
		}
	}
}

func TestFiles_EachHasTheLimit(t *testing.T) {
	t.Chdir(t.TempDir())
	must(0, os.WriteFile("large", make([]byte, 1<<20+1), 0o600))(t)
	const run, postgres = "run --redis=rediss://127.0.0.1:1 ", "--ledger=postgres://u@127.0.0.1:1/d"
	for _, file := range []string{"large", "/dev/zero"} {
		must(0, os.WriteFile("services", []byte("[shop]\nsslrootcert="+file), 0o600))(t)
		for _, line := range []string{
			"review --lock=redisson --client-config=FILE",
			run + "--tls-ca=FILE",
			run + "--tls-cert=FILE --tls-key=services",
			run + "--tls-cert=services --tls-key=FILE",
			run + "--redis-password-file=FILE",
			run + "--ledger=mysql://u@127.0.0.1:1/d?ssl-ca=FILE",
			run + "--ledger=mysql://u@127.0.0.1:1/d?ssl-cert=FILE",
			run + "--ledger=mysql://u@127.0.0.1:1/d?ssl-cert=services&ssl-key=FILE",
			run + postgres + "?sslrootcert=FILE",
			run + postgres + "?sslcert=FILE&sslkey=services",
			run + postgres + "?sslcert=services&sslkey=FILE",
			run + postgres + "?passfile=FILE",
			run + postgres + "?service=shop&servicefile=FILE",
			run + postgres + "?service=shop&servicefile=services",
		} {
			wantUsageError(t, "larger than the limit of 1 MiB", strings.Fields(strings.ReplaceAll(line, "FILE", file))...)
		}
		for _, variable := range []string{"PGSSLROOTCERT", "PGSSLCERT", "PGSSLKEY", "PGPASSFILE", "PGSERVICEFILE"} {
			t.Run(variable, func(t *testing.T) {
				t.Setenv(variable, file)
				wantUsageError(t, "larger than the limit of 1 MiB", strings.Fields(run+postgres)...)
			})
		}
	}
}
