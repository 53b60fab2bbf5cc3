package check

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	servers "lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/results"
)

var binDir string

func TestMain(m *testing.M) {
	var err error
	if binDir, err = os.MkdirTemp("", "lockcost-shop"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(binDir)
	m.Run()
}

var buildShop = sync.OnceValues(func() ([]byte, error) {
	return exec.Command("go", "build", "-buildvcs=false", "-o", binDir, "./testdata/shop").CombinedOutput()
})

// shop returns the plan for the service in testdata/shop, with the given traits.
func shop(t *testing.T, traits string) Plan {
	t.Helper()
	if output, err := buildShop(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	p := DefaultPlan()
	p.Dir, p.Start = binDir, "./shop "+traits
	p.Create, p.Charges = "./shop ask /create", "./shop ask /charges/$ORDER"
	p.Pay, p.PayOtherCard = "./shop ask /pay/$ORDER/visa", "./shop ask /pay/$ORDER/amex"
	return p
}

func run(ctx context.Context, t *testing.T, p Plan, progress func(experiment.Progress)) (*results.CheckReport, error) {
	t.Helper()
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	report, err := Run(ctx, p, servers.Provider{}, progress)
	processtest.SkipIfMissing(t, err)
	return report, err
}

func silent(experiment.Progress) {}

// outcomes maps the name of a check to its verdict, its harm and its causes.
type outcomes map[string]string

// expect runs the checks in want, and compares their outcomes.
func expect(t *testing.T, p Plan, want outcomes) *results.CheckReport {
	t.Helper()
	for name := range want {
		p.Only = append(p.Only, name)
	}
	report, err := run(t.Context(), t, p, silent)
	if err != nil {
		t.Fatalf("%v: %#v", err, err)
	}
	got := outcomes{}
	for _, c := range report.Checks {
		text := string(c.Verdict)
		if c.Verdict == results.CheckFailed {
			text = c.Reason
		}
		for _, cause := range c.Causes {
			text += ", " + cause.Name
		}
		got[c.Name] = text
		if text != want[c.Name] {
			t.Logf("%s: %s: %+v", c.Name, c.Reason, c.Timeline)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	return report
}

const twice = "charged and recorded twice, "

// A lock alone is not enough, and the causes say that it is not the lock's fault.
func TestRun_CorrectLock(t *testing.T) {
	t.Parallel()
	report := expect(t, shop(t, ""), outcomes{
		"repeat":             "ok",
		"simultaneous":       "ok",
		"paused-holder":      twice + "holder-paused, no-key",
		"slow-commit":        "ok",
		"lost-reply":         "charged twice, reply-lost, no-key",
		"decline":            "ok",
		"redis-down":         "ok",
		"redis-goes-down":    "ok",
		"planned-failover":   twice + "lost-in-failover, no-key",
		"crash-unreplicated": twice + "lost-in-failover, no-key",
		"holder-killed":      "charged twice, holder-killed, no-key",
	})
	want := &results.ServiceLock{Key: "lock:{order}", DB: 2, LeaseNS: int64(20 * time.Second)}
	if diff := cmp.Diff(want, report.Lock); diff != "" {
		t.Errorf("lock (-want +got):\n%s", diff)
	}
}

func TestRun_Bugs(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for traits, want := range map[string]outcomes{
		"plain-delete":          {"paused-holder": twice + "holder-paused, release-without-owner-check, no-key"},
		"release-before-commit": {"repeat": "ok", "slow-commit": twice + "released-before-commit, no-key"},
		"ignore-errors":         {"redis-down": twice + "ignored-redis-error, no-key"},
		"lease-in-ms":           {"repeat": twice + "lease-too-short, no-key"},
		"short-lease":           {"slow-payment": twice + "lease-ended, no-key"},
		"get-then-set":          {"repeat": "ok", "simultaneous": twice + "lock-not-atomic, no-key"},
		"ignore-result":         {"repeat": twice + "ignored-lock, no-key"},
		"lock-per-request":      {"repeat": twice + "lock-keys-differ, no-key"},
		"stale-read":            {"repeat": twice + "stale-read, no-key"},
		"stale-read waits":      {"repeat": twice + "stale-read, no-key"},
		"no-paid-check":         {"repeat": twice + "no-paid-check, no-key"},
		"no-lock":               {"repeat": twice + "no-lock, no-key"},
		"no-lease key": {
			"paused-holder": "not-tested", "holder-killed": "paid, but not recorded, lock-never-expires",
		},
		"short-lease impatient": {"slow-payment": "charged twice, provider-timeout, no-key"},
		"key":                   {"paused-holder": "recorded twice, holder-paused, no-unique-record"},
		"conditional order-key": {"decline": "never paid, key-reused-after-decline", "other-card": "ok"},
		"conditional key":       {"decline": "ok", "other-card": "charged twice, reply-lost, keys-differ"},
		"conditional random-key": {
			"lost-reply": "charged twice, reply-lost, keys-differ", "holder-killed": "charged twice, holder-killed, keys-differ",
		},
		"ignore-decline":                         {"decline": "recorded, but never paid, decline-ignored"},
		"cache-before-commit":                    {"redis-goes-down": "charged twice, record-needs-redis, no-key"},
		"short-lease extends":                    {"slow-payment": twice + "lease-ended, no-key"},
		"short-lease renews no-release-on-error": {"decline": "never paid, lock-renewed-forever"},
		"short-lease processing": {
			"lost-reply": "paid, but not recorded, not-resumed", "paused-holder": "inconclusive",
		},
		"asynchronous release-before-commit": {"slow-commit": twice + "released-before-commit, no-key"},

		// The check waits for an instance that is late.
		"get-then-set slow-repeat": {"simultaneous": twice + "lock-not-atomic, no-key"},
		"get-then-set uneven":      {"simultaneous": twice + "lock-not-atomic, no-key"},

		// The key and the conditional UPDATE cover these bugs.
		"conditional key plain-delete release-before-commit ignore-errors no-release-on-error lease-in-hours": {
			"paused-holder": "warning, release-without-owner-check",
			"slow-commit":   "warning, released-before-commit",
			"redis-down":    "warning, ignored-redis-error",
			"holder-killed": "warning, lease-too-long",
		},
		"conditional key no-release-on-error": {"decline": "warning, lock-not-released"},
		// The second request never gets to the lock, which therefore has not been tested.
		"rate-limit ignore-result": {"repeat": "inconclusive"},
	} {
		t.Run(traits, func(t *testing.T) {
			t.Parallel()
			p := shop(t, traits)
			p.Timeout = 10 * time.Second
			expect(t, p, want)
		})
	}
}

func TestRun_FixedServices(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	want := outcomes{}
	for _, name := range Names() {
		want[name] = "ok"
	}
	for traits, topology := range map[string]env.Topology{
		"short-lease renews waits": env.TopologySentinel,
		"no-lock":                  env.TopologyEndpoint,
		"no-lock row-lock":         env.TopologyEndpoint,
		"short-lease asynchronous": env.TopologyEndpoint,
	} {
		t.Run(traits, func(t *testing.T) {
			t.Parallel()
			p := shop(t, "conditional intent "+traits)
			p.Topology = topology
			lock := expect(t, p, want).Lock
			if (lock == nil) != strings.Contains(traits, "no-lock") {
				t.Errorf("got the lock %+v", lock)
			}
			if lock != nil && (lock.Renewed == nil || *lock.Renewed != strings.Contains(traits, "renews")) {
				t.Errorf("got the lock %+v, with a wrong or no statement about its renewal", lock)
			}
		})
	}
}

func TestRun_ServiceErrors(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for name, test := range map[string]struct {
		change          func(*Plan)
		message, output string
	}{
		"exits":      {func(p *Plan) { p.Start = "echo no such table; exit 7" }, "instance A has exited", "no such table"},
		"never pays": {func(p *Plan) { p.Start += "never-pays" }, "does not call the provider", "<nil>"},
		"one key":    {func(p *Plan) { p.Start += "card-key" }, "the same idempotency key", ""},
		"background": {func(p *Plan) { p.Start += "&" }, "must keep running in the foreground", ""},
		"typo":       {func(p *Plan) { p.Pay = "./shopp" }, "the command of --pay failed (exit status 127)", "shopp"},
		"other card": {func(p *Plan) { p.PayOtherCard, p.Only = "./shopp", []string{"decline"} }, "-card failed", "shopp"},
		"stub":       {func(p *Plan) { p.Provider.Stub = "http://127.0.0.1:1" }, "but the --stub at", "502"},
		"setup":      {func(p *Plan) { p.Setup = "echo bad schema >&2; false" }, "--setup failed", "bad schema"},
		"charges":    {func(p *Plan) { p.Charges = "echo 1 row" }, "must print only a number", "1 row"},
		"lock key":   {func(p *Plan) { p.LockKey = "mutex:*" }, "no key matches --lock-key mutex:*", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := shop(t, "")
			p.Timeout = 5 * time.Second
			test.change(&p)
			_, err := run(t.Context(), t, p, silent)
			failed, ok := errors.AsType[*OutputError](err)
			if !ok || !strings.Contains(failed.Message, test.message) || !strings.Contains(failed.Output, test.output) {
				t.Errorf("got %#v (%+v), want %q with the output %q", err, failed, test.message, test.output)
			}
		})
	}
}

// Cancellation keeps the finished checks, and ends processes that are paused or have left their group.
func TestRun_Cancel(t *testing.T) {
	t.Parallel()
	p, pids := shop(t, ""), filepath.Join(t.TempDir(), "pids")
	p.Start = fmt.Sprintf("setsid sleep 300 & echo $! >>%[1]s; ./shop & echo $! >>%[1]s; wait", pids)
	p.Setup = "setsid sh -c 'sleep 300 >/dev/null 2>&1 & echo $!' >>" + pids // a daemon
	p.Only = []string{"simultaneous", "paused-holder"}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	report, err := run(ctx, t, p, func(p experiment.Progress) {
		if strings.Contains(p.Step, "paused-holder") {
			time.AfterFunc(200*time.Millisecond, cancel)
		}
	})
	if !errors.Is(err, context.Canceled) || report == nil || len(report.Checks) != 1 {
		t.Errorf("got %+v and %v, want one check and the cancellation", report, err)
	}
	data, _ := os.ReadFile(pids)
	if n := len(strings.Fields(string(data))); n != 5 {
		t.Fatalf("got %d processes, want 5", n)
	}
	for field := range strings.FieldsSeq(string(data)) {
		pid, _ := strconv.Atoi(field)
		envtest.Eventually(t, "process "+field+" has exited", func() error { return envtest.CheckExited(pid) })
	}
}
