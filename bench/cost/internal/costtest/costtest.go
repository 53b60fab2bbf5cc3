// Package costtest has the helpers that the tests of a run, of a sweep and of their testbed share.
package costtest

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockcost/bench/cost/internal/noise"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/plots/latencytext"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/results/store"
	"lockcost/workloads"
)

// Main is the TestMain of a package whose tests start the workers.
func Main(m *testing.M, workers ...reexec.Worker) {
	reexec.Main(workers...)
	_ = os.Setenv(noise.FilterEnv, "off") // parallel tests disturb each other; see FilterNoise
	m.Run()
}

// FilterNoise lets a test leave out the moments in which the machine is disturbed.
func FilterNoise(t *testing.T) { t.Setenv(noise.FilterEnv, "") }

// Record returns the new record that the Run method of a plan measures on the stack.
func Record(t *testing.T, run func(context.Context, *env.Stack, *store.Dir[latency.Record], *latency.Record,
	func(experiment.Progress)) (*latency.Record, error), stack *env.Stack) *latency.Record {
	t.Helper()
	record, err := run(t.Context(), stack, NewDir(t), nil, func(experiment.Progress) {})
	NoError(t, err)
	return record
}

// Find returns the path with a label.
func Find(t testing.TB, spec string) workloads.Path {
	t.Helper()
	p, err := workloads.Find(spec)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// NoError ends the test if there is an error.
func NoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// NewDir returns a directory for a record.
func NewDir(t testing.TB) *store.Dir[latency.Record] {
	t.Helper()
	dir, err := runstore.Runs.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	return dir
}

// CheckWarning checks that one of the notes about a record matches the pattern.
func CheckWarning(t *testing.T, record *latency.Record, pattern string) {
	t.Helper()
	if warnings := latencytext.Notes(record); !slices.ContainsFunc(warnings, regexp.MustCompile(pattern).MatchString) {
		t.Errorf("warnings = %q, want one that matches %q", warnings, pattern)
	}
}

// Connect returns a stack that knows the server only by its address.
func Connect(t *testing.T, addr string) *env.Stack {
	t.Helper()
	return envtest.StartWith(t, external.Backend{Redis: addr}, env.Spec{}, processtest.SkipIfMissing)
}

// StartReplicated starts a primary with the settings, attaches a replica, and returns the
// primary's address.
func StartReplicated(t *testing.T, v processtest.Version, settings ...string) string {
	t.Helper()
	primary := processtest.RedisOf(t, v, append(settings, "repl-diskless-sync no")...)
	replica := processtest.RedisOf(t, v, "replicaof "+strings.Replace(primary, ":", " ", 1))
	envtest.AwaitReplicaOf(t, &env.Stack{}, replica, primary)
	return primary
}

// Dials returns how many clients log in to the primary of a stack during a call of f. The probes of a proxy do not.
func Dials(t *testing.T, stack *env.Stack, f func()) int {
	t.Helper()
	admin := envtest.Client(t, stack, stack.Redis.Primary)
	count := func() int {
		var n int
		_, err := fmt.Sscanf(admin.InfoMap(t.Context(), "commandstats").Item("Commandstats", "cmdstat_hello"), "calls=%d", &n)
		NoError(t, err)
		return n
	}
	before := count()
	f()
	return count() - before
}
