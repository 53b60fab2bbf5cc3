package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockcost/bench/cost"
	"lockcost/bench/load"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/env/reexec"
	"lockcost/results/resultstest"
)

// TestMain puts the test binary on the PATH as "lockcost".
func TestMain(m *testing.M) {
	reexec.Main(subprocesses()...)
	testscript.Main(isolated{m}, map[string]func(){"lockcost": main})
}

// isolated runs the tests without the variables that name the developer's own servers.
type isolated struct{ *testing.M }

func (m isolated) Run() int {
	for _, s := range readVariables(newRun().Flags()) {
		_ = os.Unsetenv(annotation(s.flag, keyVariable))
	}
	_ = os.Setenv(cost.NoiseFilterEnv, "off")          // parallel tests disturb each other
	_ = os.Setenv("RUEIDISLOCK_TRY_NEXT_AFTER", "10s") // a busy machine can stall for longer than its default
	return m.M.Run()
}

// TestScripts runs the scripts that start no servers.
func TestScripts(t *testing.T) { runScripts(t, "testdata/script") }

func TestScripts_Servers(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	needServers(t)
	runScripts(t, "testdata/servers")
}

func TestScripts_Postgres(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	processtest.Program(t, programs.PostgresServer)
	runScripts(t, "testdata/postgres")
}

func runScripts(t *testing.T, dir string) {
	reference := must(filepath.Abs("../../../results/reference"))(t)
	testscript.Run(t, testscript.Params{
		Dir:           dir,
		UpdateScripts: *resultstest.Update,
		Cmds:          map[string]func(*testscript.TestScript, bool, []string){"status": checkStatus},
		Setup: func(e *testscript.Env) error {
			e.Setenv("REFERENCE", reference)
			e.Setenv("TMPDIR", os.TempDir()) // the ledger's user cannot enter the work directory
			e.Setenv("XDG_CACHE_HOME", filepath.Dir(must(programs.CacheDir())(t)))
			e.Setenv(placement.PinEnv, "off")
			e.Setenv(load.PollEnv, "off")
			e.Setenv(cost.NoiseFilterEnv, "off")
			return nil
		},
	})
}

// checkStatus is the script command "status N[,N...] PROGRAM ARG...". It runs the program
// and requires one of the exit statuses.
func checkStatus(ts *testscript.TestScript, _ bool, args []string) {
	status := 0
	err := ts.Exec(args[1], args[2:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		status = exit.ExitCode()
	} else {
		ts.Check(err)
	}
	if !slices.Contains(strings.Split(args[0], ","), strconv.Itoa(status)) {
		ts.Fatalf("got status %d, want %s", status, args[0])
	}
}
