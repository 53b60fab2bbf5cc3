package check

import (
	"context"
	"log"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench/check/report"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	servers "lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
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

var built struct {
	once   sync.Once
	output []byte
	err    error
}

func buildServices(t *testing.T) ([]byte, error) {
	cmd := exec.Command("go", "build", "-buildvcs=false", "-o", binDir, "./testdata/shop", "./testdata/wallet")
	if !envtest.Short(t) {
		cmd.Env = append(os.Environ(), "CGO_ENABLED=0") // so that it runs in a container too
	}
	built.once.Do(func() { built.output, built.err = cmd.CombinedOutput() })
	return built.output, built.err
}

// shop returns the plan for the service in testdata/shop, with the given traits. Some traits change the plan instead.
func shop(t *testing.T, traits string, only ...string) Plan {
	t.Helper()
	if output, err := buildServices(t); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	p := DefaultPlan()
	p.Dir, p.Setup, p.Start, p.Only = binDir, "./shop tables", "./shop "+traits, only
	p.Create, p.Request, p.State = "./shop ask /create/$ID", "./shop ask /pay/$ID/visa", "./shop ask /state/$ID"
	for trait := range strings.FieldsSeq(traits) {
		switch trait {
		case "job":
			p.Start, p.Create, p.Request, p.State = "", "./shop create", p.Start, "./shop state"
		case "two-cards":
			p.PayOtherCard = "./shop ask /pay/$ID/amex"
		case "two-buyers":
			p.OtherRequest = "./shop ask /pay/$ID/amex"
		case "repeatable":
			p.Repeatable = true
		case "recovery":
			p.Recovery = 5 * time.Second
		case "browser":
			p.Create += " && ./shop confirm"
		case "webhook":
			p.Webhook = "/webhook"
		case "only-webhook":
			p.Webhook, p.Request = "/webhook", ""
		case "reconciles":
			p.Reconcile = "./shop reconcile"
		case "other-provider":
			address, err := servers.FreeAddr()
			if err != nil {
				t.Fatal(err)
			}
			p.Setup += "; ./shop serve-stub " + address + " &"
			p.Provider.Stubs, p.Provider.PaymentPaths = []string{"pay.example=http://" + address}, []string{"/v1/charges"}
		case "sentinel":
			p.Topology = env.TopologySentinel
		}
	}
	return p
}

// ledger starts PostgreSQL for a shop with that trait, and otherwise MariaDB.
type ledger struct{ traits string }

func (l ledger) Start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	if strings.Contains(l.traits, "postgres") {
		spec.LedgerService = postgres.Servers
	}
	return servers.Backend{}.Start(ctx, spec)
}

func run(ctx context.Context, t *testing.T, p Plan, progress func(experiment.Progress)) (*report.Report, error) {
	t.Helper()
	if err := p.Validate(); err != nil {
		t.Fatal(err)
	}
	result, err := Run(ctx, p, ledger{p.Start + p.Setup}, progress)
	processtest.SkipIfMissing(t, err)
	return result, err
}

func silent(experiment.Progress) {}

var checksum = regexp.MustCompile(`-[0-9a-f]{4}$`)

// expect runs a plan, and compares its findings with their causes. A check that has a doubt counts as a finding, with
// a question mark after its name. So an empty want means that every schedule was ok.
func expect(t *testing.T, p Plan, want ...string) *report.Report {
	t.Helper()
	result, err := run(t.Context(), t, p, silent)
	if err != nil {
		t.Fatalf("%v: %#v", err, err)
	}
	var got []string
	for _, f := range result.Findings {
		line := checksum.ReplaceAllString(f.Name, "")
		for _, cause := range f.Causes[1:] {
			line += " " + cause.Name
		}
		got = append(got, line)
	}
	for _, name := range result.Doubts() {
		got = append(got, name+"?")
	}
	schedules := 0
	for _, c := range result.Checks {
		schedules += c.Schedules
	}
	if diff := cmp.Diff(want, got); diff != "" || schedules == 0 {
		var output strings.Builder
		_ = report.WriteText(&output, result, true)
		t.Errorf("-want +got:\n%s\n%s", diff, &output)
	}
	return result
}

// A lock alone is not enough, and the causes say that it is not the lock's fault.
func TestRun_CorrectLock(t *testing.T) {
	t.Parallel()
	result := expect(t, shop(t, "caches", "race", "lock-lost", "planned-failover", "crash-disconnected"),
		"lock-lost/charged-twice no-key", "lost-in-failover/charged-twice no-key")
	want := &report.Lock{Key: "lock:*", DB: 2, LeaseNS: int64(20 * time.Second)}
	if diff := cmp.Diff(want, result.Lock); diff != "" {
		t.Errorf("lock (-want +got):\n%s", diff)
	}
	if n := result.Findings[1].Schedules; n != 2 {
		t.Errorf("%d failovers have lost the lock, want both", n)
	}
}

// Each case starts its own servers, so only one of each kind runs for every commit, and its variants run once a week.
const always, weekly = false, true

func TestRun_Bugs(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, test := range []struct {
		weekly               bool
		traits, faults, want string
	}{
		// Races.
		{weekly, "no-provider release-before-commit", "race", "released-before-commit/done-twice"},
		{always, "no-provider release-before-commit postgres", "race", "released-before-commit/done-twice"},
		{weekly, "release-before-commit asynchronous", "race", "released-before-commit/charged-twice no-key"},
		{weekly, "get-then-set", "race", "lock-not-atomic/charged-twice no-key"},
		{weekly, "no-lock slow-repeat no-provider", "no-lock", "no-lock/done-twice"},
		{weekly, "ignore-result", "race", "ignored-lock/charged-twice no-key"},
		{always, "lock-per-request", "race", "lock-keys-differ/charged-twice no-key"},
		{weekly, "stale-read", "race", "stale-read/charged-twice no-key"},
		{always, "stale-read waits", "race", "stale-read/charged-twice no-key"},
		{weekly, "done-marker", "race", "stale-read/charged-twice no-key"},
		{weekly, "no-lock", "race", "no-lock/charged-twice no-key"},
		{weekly, "no-lock lists conditional", "race", "no-lock/charged-twice no-key"},
		{always, "lease-in-ms no-provider", "race", "lease-too-short/done-twice"},
		{always, "no-paid-check", "", "not-idempotent/charged-twice no-key"},

		// Two buyers of the last seat.
		{always, "two-buyers no-provider refuses-paid lock-per-card", "lock-keys-differ", "lock-keys-differ/wrong-state"},
		{weekly, "two-buyers no-provider refuses-paid conditional no-lock", "race", ""},

		// Leases.
		{weekly, "lists conditional", "lock-lost", "lock-lost/charged-twice no-key"},
		{weekly, "key", "lock-lost", "lock-lost/done-twice no-conditional-write"},
		{weekly, "no-provider query-timeout", "lock-lost", "lock-lost/done-twice no-conditional-write"},
		{always, "plain-delete", "lock-lost", "lock-lost/charged-twice no-key release-without-owner-check"},
		{weekly, "short-lease", "slow-step", "lease-ended/charged-twice no-key"},
		{weekly, "short-lease extends", "slow-step", "lease-ended/charged-twice no-key"},
		{always, "short-lease renews", "slow-step", ""},
		{weekly, "short-lease renews impatient", "slow-step", "slow-step/charged-twice no-key"},
		{weekly, "job global-lock slow-batch no-provider", "slow-step", "lease-ended/done-twice no-conditional-write"},
		{
			always, "sentinel no-provider", "planned-failover crash-disconnected",
			"lost-in-failover/done-twice no-conditional-write",
		},

		// Crashes.
		{weekly, "conditional random-key", "holder-killed", "holder-killed/charged-twice keys-differ"},
		{always, "job", "holder-killed", "holder-killed/charged-twice no-key"},
		{
			always, "paid-first", "holder-killed",
			"holder-killed/not-done not-resumed; holder-killed/not-paid recorded-without-payment",
		},
		{weekly, "no-provider conditional busy-is-duplicate", "holder-killed", "busy-taken-for-done/not-done"},
		{always, "no-provider setnx-then-expire", "holder-killed", "lock-never-expires/stuck"},
		{weekly, "no-lease key", "holder-killed", "lock-never-expires/stuck; lock-never-expires/not-recorded"},
		{weekly, "no-provider conditional lease-in-hours", "lease-too-long", "lease-too-long/stuck"},
		{weekly, "queue no-lock", "holder-killed", "holder-killed?"},
		{always, "queue no-lock recovery", "holder-killed/charged-twice", "holder-killed/charged-twice no-key"},

		// Errors.
		{always, "ignore-errors", "ignored-redis-error", "ignored-redis-error/charged-twice no-key"},
		{always, "cache-before-commit", "record-needs-redis", "record-needs-redis/charged-twice no-key"},
		{always, "no-provider busy-is-duplicate", "reply-lost", "own-key-taken-for-duplicate/not-done"},
		{weekly, "key processing", "reply-lost", "reply-lost/stuck not-resumed; reply-lost/not-recorded not-resumed"},
		{
			weekly, "conditional key persistent ignore-decline", "unreachable",
			"unreachable/not-paid recorded-without-payment",
		},
		{weekly, "retries-later", "reply-lost", "reply-lost/charged-twice no-key"},
		{weekly, "key conditional request-context", "hang-up", "hang-up/not-recorded lock-not-released"},

		// Declines.
		{weekly, "two-cards conditional order-key", "decline other-card", "key-reused-after-decline/stuck"},
		{always, "two-cards conditional key", "decline other-card", "reply-lost/charged-twice keys-differ"},
		{weekly, "two-cards conditional key debounces", "other-card", "reply-lost/charged-twice keys-differ"},
		{always, "two-cards ignore-decline", "decline", "decline-ignored/not-paid"},
		{weekly, "two-cards short-lease renews no-release-on-error", "decline", "lock-renewed-forever/stuck"},

		// A canceled intent.
		{always, "two-cards conditional intent", "decline intent-canceled", "intent-canceled/stuck"},
		{weekly, "two-cards conditional intent replaces-intent old-key", "intent-canceled", "intent-canceled/stuck"},
		{weekly, "two-cards conditional intent replaces-intent", "intent-canceled", ""},
		{weekly, "two-cards conditional intent-per-attempt", "intent-canceled", ""},
		{weekly, "two-cards intent ignore-decline", "intent-canceled", "decline-ignored/not-paid"},

		// The provider.
		{always, "conditional authorizes", "holder-killed/hold-left-open", "holder-killed/hold-left-open no-key"},
		{always, "conditional key refunds-duplicate", "lock-lost", "lock-lost/not-paid only-payment-refunded"},
		{weekly, "conditional random-key six-attempts", "reply-lost/charged-twice", "reply-lost/charged-twice keys-differ"},
		{
			always, "conditional key new-key-after-error", "provider-error key-in-use",
			"provider-error/charged-twice keys-differ; key-in-use/charged-twice keys-differ",
		},
		{weekly, "conditional key", "keys-expired", "keys-expired/charged-twice"},
		{always, "conditional intent any-200", "3d-secure", "3d-secure/not-paid"},
		{weekly, "conditional key invoices", "repeat", "repeat?"},
		{always, "conditional key other-provider", "reply-lost", "reply-lost/not-recorded not-resumed"},

		// Webhooks and the browser.
		{weekly, "intent browser no-lock", "race", "no-lock/done-twice"},
		{always, "intent browser only-webhook", "race", "no-lock/done-twice"},
		{always, "key webhook", "webhook-race", "webhook-race/done-twice"},
		{weekly, "key webhook leaves-to-webhook", "webhook-twice", "webhook-twice/done-twice"},
		{
			weekly, "key webhook leaves-to-webhook marks-event-first", "holder-killed",
			"holder-killed/not-recorded not-resumed",
		},
		{
			weekly, "key webhook leaves-to-webhook marks-event-first authorizes", "webhook-twice",
			"webhook-twice/not-recorded",
		},
		{weekly, "key conditional request-context webhook", "hang-up", "lock-not-released"},
		{always, "key conditional request-context reconciles", "hang-up", "lock-not-released"},

		// The key and the conditional UPDATE cover these bugs.
		{weekly, "two-cards conditional key short-lease no-release-on-error", "decline", "lock-not-released"},
		{
			weekly, "conditional intent plain-delete release-before-commit ignore-errors", "lock-lost unreachable",
			"released-before-commit; release-without-owner-check; ignored-redis-error",
		},
		// The second request never gets to the lock, which therefore has not been tested.
		{always, "rate-limit polls ignore-result", "race", "race?"},
	} {
		t.Run(test.faults+": "+test.traits, func(t *testing.T) {
			if test.weekly {
				envtest.Weekly(t)
			}
			t.Parallel()
			var want []string
			if test.want != "" {
				want = strings.Split(test.want, "; ")
			}
			expect(t, shop(t, test.traits, strings.Fields(test.faults)...), want...)
		})
	}
}

// The service pays inside a transaction, and runs that again if one of its statements has failed.
func TestRun_RepeatedTransaction(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	result := expect(t, shop(t, "repeats-transaction conditional", "step-fails"), "step-fails/charged-twice no-key")
	if len(result.Changes) != 1 || result.Changes[0].Name != "one-intent" {
		t.Errorf("got %+v, want only the advice to use an intent", result.Changes)
	}
}

// A job sends the statements of the request, or of its webhook, for other orders.
func TestRun_UnrelatedJob(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, test := range []struct{ traits, fault, want string }{
		{"short-lease", "slow-step", "lease-ended/charged-twice no-key"},
		{"key webhook leaves-to-webhook", "webhook-twice", "webhook-twice/done-twice"},
	} {
		p := shop(t, test.traits, test.fault)
		unrelated("job")(&p)
		expect(t, p, test.want)
	}
}

// The bug needs both requests held, so the reduction of a long request's races must keep its schedule.
func TestRun_LongRequest(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	result := expect(t, shop(t, "get-then-set loads-relations", "race"), "lock-not-atomic/charged-twice no-key")
	// Without the reduction, the race between GET and SET alone would add a schedule for nearly every step.
	if steps, races := len(result.Steps), result.Checks[0].Schedules; races > 2*steps-5 {
		t.Errorf("got %d races for %d steps, want none for most of the reads in the second round", races, steps)
	}
}

func TestRun_CorrectServices(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for traits, variant := range map[string]bool{
		"two-cards conditional intent replaces-intent short-lease renews waits caches create-pays polls sentinel": always,
		"no-lock conditional intent authorizes refuses-paid":                                                      weekly,
		"no-lock conditional intent browser only-webhook":                                                         weekly,
		"no-lock no-provider row-lock":                                                                            weekly,
		"no-lock no-provider advisory-lock conditional postgres":                                                  always,
		"no-lock no-provider unique":                                                                              weekly,
		"no-lock no-provider no-paid-check repeatable":                                                            always,
	} {
		t.Run(traits, func(t *testing.T) {
			if variant {
				envtest.Weekly(t)
			}
			t.Parallel()
			if lock := expect(t, shop(t, traits)).Lock; (lock == nil) != strings.Contains(traits, "no-lock") {
				t.Errorf("got the lock %+v", lock)
			}
		})
	}
}

// The commands pass on a password and a token, and the service calls a host that nothing stands in for.
func TestRun_Environment(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	p := shop(t, "sends-mail", "race")
	p.Setup += "; echo PASSWORD=secret >> $LOCKCOST_ENV_FILE"
	p.Start = `[ "$PASSWORD" ] && ` + p.Start
	p.Create += "; echo TOKEN=for-$ID >> $LOCKCOST_ENV_FILE"
	p.Request = `[ "$TOKEN" = for-$ID ] && ` + p.Request
	if diff := cmp.Diff([]string{"mail.example"}, expect(t, p).RefusedHosts); diff != "" {
		t.Errorf("refused hosts (-want +got):\n%s", diff)
	}
}

func TestRun_AnotherRedis(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	p := shop(t, "", "race", "planned-failover", "crash-disconnected")
	own := processtest.Start(t, env.Spec{}).Redis.Primary
	p.Start = "LOCKCOST_REDIS=" + own + " " + p.Start
	result := expect(t, p, "race?")
	port := int(netip.MustParseAddrPort(own).Port())
	var output strings.Builder
	_ = report.WriteText(&output, result, false)
	if !slices.Equal(result.LocalPorts, []int{port}) || !strings.Contains(output.String(), strconv.Itoa(port)) {
		t.Errorf("got the ports %v, want only %d, also in the text:\n%s", result.LocalPorts, port, &output)
	}
	for _, c := range result.Checks[1:] {
		if c.Verdict != report.NotTested || !strings.Contains(c.Reason, "nothing to lockcost's Redis") {
			t.Errorf("got %+v, want it not tested", c)
		}
	}
}

func TestRun_Budget(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	p := shop(t, "")
	p.Budget = time.Millisecond
	result, err := run(t.Context(), t, p, silent)
	if err != nil {
		t.Fatal(err)
	}
	if race := result.Checks[1]; race.Verdict != report.Inconclusive || race.NotReached != len(result.Steps) {
		t.Errorf("got %+v, want a schedule for each of the %d steps, and none reached", race, len(result.Steps))
	}
}

func TestRun_ShortBudgetReachesTheFailover(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	p := shop(t, "", "step-fails", "planned-failover")
	p.Budget = time.Minute
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var begun []string
	_, err := run(ctx, t, p, func(now experiment.Progress) {
		if now.Unit == "" {
			return
		}
		if begun = append(begun, now.Step); len(begun) == 1 {
			time.Sleep(p.Budget / 2) // as if the first schedule were slow
		} else {
			cancel()
		}
	})
	if len(begun) < 2 || begun[1] != "planned-failover" {
		t.Errorf("got the schedules %q (%v), want the failover after one of step-fails", begun, err)
	}
}
