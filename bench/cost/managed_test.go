package cost

import (
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/redis/go-redis/v9"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/plots/latencytext"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// runDefaultPaths measures briefly, and checks that exactly the paths in want ran, without errors.
func runDefaultPaths(t *testing.T, addr, want string) *latency.Record {
	t.Helper()
	plan := runPlan(t, "setnx", "setnx-wait", "fencing", "idempotent")
	plan.SkipUnsupported = true
	plan.Rate = 100
	plan.Rounds = 1
	plan.Duration = 100 * time.Millisecond
	plan.Workers = 16
	plan.WaitTimeout = time.Second
	plan.OpTimeout = 5 * time.Second
	record, err := plan.Run(t.Context(), costtest.Connect(t, addr), costtest.NewDir(t), nil, func(experiment.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, e := range record.Entries[1:] {
		got = append(got, e.Path)
		if o := analysis.CountOutcomes(&e); o.Granted == 0 || o.Errors > 0 {
			t.Errorf("%s: outcomes = %+v, want grants and no errors", e.Path, o)
		}
	}
	if diff := cmp.Diff(strings.Fields(want), got); diff != "" {
		t.Errorf("measured paths (-want +got):\n%s\nskipped: %q", diff, record.Plan.NotRun)
	}
	return record
}

func checkNoKeys(t *testing.T, addrs ...string) {
	t.Helper()
	for _, addr := range addrs {
		if keys, err := envtest.Client(t, &env.Stack{}, addr).Keys(t.Context(), "*").Result(); err != nil || len(keys) > 0 {
			t.Errorf("keys left on %s: %q, %v", addr, keys, err)
		}
	}
}

const (
	allPaths    = "setnx setnx-wait fencing idempotent"
	withoutWait = "setnx fencing idempotent"
)

func TestRun_UnavailableCommands(t *testing.T) {
	t.Parallel()
	rename := func(commands ...string) string {
		return "rename-command " + strings.Join(commands, " ''\nrename-command ") + " ''"
	}
	const (
		acl     = "user default on nopass ~* +@all "
		known   = " with 1 replica "
		unknown = "Redis (version unknown), role and replicas unknown"
	)
	for _, c := range []struct {
		name, settings, paths, headline, warning string
		short                                    bool
	}{
		{"rename all", rename("INFO", "CONFIG", "WAIT", "HELLO", "SCRIPT"), withoutWait, unknown,
			`lacks CONFIG GET, HELLO, INFO, SCRIPT LOAD, WAIT \(unknown command\)`, true},
		{"rename WAIT", rename("WAIT"), withoutWait, known, `^Not run: setnx-wait needs WAIT.*unknown command`, false},
		{"rename INFO", rename("INFO"), allPaths, unknown, `lacks INFO \(`, false},
		{"rename others", rename("CONFIG", "HELLO", "SCRIPT"), allPaths, known, `lacks CONFIG GET, HELLO, SCRIPT`, false},
		// An ACL cannot deny HELLO, which authenticates.
		{"deny all", acl + "-info -config -wait -hello -script", withoutWait, unknown,
			`lacks CONFIG GET, INFO, SCRIPT LOAD, WAIT \(denied by ACL\)`, false},
		{"deny WAIT", acl + "-wait", withoutWait, known, `^Not run: setnx-wait needs WAIT.*denied by ACL`, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !c.short {
				envtest.Long(t)
			}
			t.Parallel()
			addr := costtest.StartReplicated(t, processtest.Installed, c.settings)
			record := runDefaultPaths(t, addr, c.paths)
			if got := latencytext.Headline(record); !strings.Contains(got, c.headline) {
				t.Errorf("headline = %q, want it to contain %q", got, c.headline)
			}
			costtest.CheckWarning(t, record, c.warning)
			checkNoKeys(t, addr)
		})
	}
}

func TestRun_NoReplica(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	for name, setting := range map[string]string{"with INFO": "", "without INFO": "rename-command INFO ''"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			costtest.CheckWarning(t, runDefaultPaths(t, processtest.Redis(t, setting), withoutWait), `^Not run: .*replicas`)
		})
	}
}

func TestRun_DocumentedACL(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	readme, err := os.ReadFile("../../env/README.md")
	if err != nil {
		t.Fatal(err)
	}
	rules := regexp.MustCompile(`(?m)^ACL SETUSER (lockcost on .*)`).FindSubmatch(readme)
	if rules == nil {
		t.Fatal("env/README.md has no ACL for the user lockcost")
	}
	required := strings.NewReplacer(" +info", "", " +script|load", "").Replace(string(rules[1]))
	for _, v := range processtest.Versions() {
		t.Run(v.Name, func(t *testing.T) {
			t.Parallel()
			addr := costtest.StartReplicated(t, v, "user "+required)
			runDefaultPaths(t, "redis://lockcost:password@"+addr, allPaths)
			checkNoKeys(t, addr)
		})
	}
}

func TestRun_Twemproxy(t *testing.T) {
	t.Parallel()
	t.Run("one backend", func(t *testing.T) {
		t.Parallel()
		backend := processtest.Redis(t)
		record := runDefaultPaths(t, processtest.Twemproxy(t, backend), withoutWait)
		costtest.CheckWarning(t, record, `lacks CONFIG GET, HELLO, INFO, .*WAIT \(closes the connection\)`)
		checkNoKeys(t, backend)
	})
	t.Run("two backends", func(t *testing.T) {
		t.Parallel()
		backends := []string{processtest.Redis(t), processtest.Redis(t)}
		record := runDefaultPaths(t, processtest.Twemproxy(t, backends...), "setnx idempotent")
		costtest.CheckWarning(t, record, `fencing needs one token counter`)
		checkNoKeys(t, backends...)
	})
}

func TestRun_HAProxyFailover(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	servers := processtest.Start(t, env.Spec{Replicas: 1})
	stack := costtest.Connect(t, processtest.HAProxy(t, servers.Redis.Addrs()...))
	plan := runPlan(t, "setnx")
	plan.Rounds = 3
	plan.Duration = time.Second
	record, err := plan.Run(t.Context(), stack, costtest.NewDir(t), nil, inSecondRound(t, servers, func(c *redis.Client) {
		if err := c.Do(t.Context(), "failover").Err(); err != nil {
			t.Error(err)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	costtest.CheckWarning(t, record, `^Failover in round 2: the primary changed: READONLY errors began at [\d:.]+ UTC`)
	if problems := latencytext.Problems(record); strings.Contains(problems, "overloaded") {
		t.Errorf("problems = %q, want the failover not to count as saturation", problems)
	}
	if last := record.Entries[1].Rounds[2]; last.Granted == 0 || last.Errors["redis-readonly"] > 0 {
		t.Errorf("after the failover: %d locks granted, errors %v; want the new primary in use", last.Granted, last.Errors)
	}
	checkNoKeys(t, servers.Redis.Replicas[0])
}
