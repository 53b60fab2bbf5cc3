package main

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockcost/bench/review"
	"lockcost/bench/safety/failover"
	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/disk"
	"lockcost/workloads"
	"lockcost/workloads/lock/postgres"
)

func writeConfig(t *testing.T, content string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "service.yaml")
	must(0, os.WriteFile(file, []byte(content), 0o600))(t)
	return file
}

// reviewPlan returns the plan of a review with a file, or the message with which that is refused.
func reviewPlan(t *testing.T, content string) (plan string, refusal error) {
	t.Helper()
	root, f := newRoot(), &reviewFlags{plan: review.DefaultPlan()}
	c := &cobra.Command{Use: "review", RunE: func(c *cobra.Command, _ []string) error { return f.check(c) }}
	f.flags(c)
	usual, _, _ := root.Find([]string{"review"})
	root.RemoveCommand(usual)
	addCommands(root, c)
	root.SetArgs([]string{"review", "--config", writeConfig(t, content)})
	refusal = root.ExecuteContext(t.Context())
	p := f.plan
	return fmt.Sprintf("%+v %v %v %d %s %s", p.Application, p.Rates, p.SLOs, p.Pool, f.out, f.ledgerEngine), refusal
}

func TestConfig_AsPeopleTypeIt(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	for typed, clean := range map[string]string{
		"rate: [20, 500]":                     "rate: 20,500.0",
		"rate:\n  - 20\n  - 500":              "rate: 20,500.0",
		"rate: 20, 500":                       "rate: 20,500.0",
		"in-process-retries: yes":             "in-process-retries: true",
		"in-process-retries: Off":             "in-process-retries: false",
		"lock: 'setnx: poll = 100 ms'":        "lock: setnx:poll=100ms",
		"slo: p99.9=1ms\nrate: .01":           "slo: p99.9=1ms\nrate: 0.01", // its sweep measures a higher rate
		"instances: 010":                      "instances: 10",
		"provider-key: true":                  "provider-key: yes",
		"lock: SETNX\nguard: None":            "lock: setnx\nguard: none",
		"lock: Watchdog:Notify=TRUE":          "lock: watchdog:notify=yes",
		"pool: Shared\nLedger-Engine: MySQL":  "pool: shared\nledger-engine: mysql",
		"slo: P99 = 10 ms\nhold: 40 ms":       "slo: p99=10ms\nhold: 40ms",
		"out: ~/runs":                         "out: /home/me/runs",
		"\ufeffttl: 10s\r\nrate: [5, 50]\r\n": "ttl: 10s\nrate: 5,50",
		"down-after: 60s\nslo: p99=2s":        "down-after: 1m\nslo: p99=2000ms",
	} {
		got, err := reviewPlan(t, typed)
		if want := must(reviewPlan(t, clean))(t); err != nil || got != want {
			t.Errorf("%q: got %v and\n%s\nwant\n%s", typed, err, got, want)
		}
	}
}

func TestConfig_RefusalsNameTheCause(t *testing.T) {
	usual, _, _ := newRoot().Find([]string{"review"})
	for typed, want := range map[string]string{
		"rate: 1,500":                  "one number or several",
		"rate: [1,000]":                "thousands separator",
		"retries: three":               "want a whole number",
		"lock: [null]":                 "null without quotes",
		"ttl: 30":                      "want a duration with its unit",
		"in-process-retries: maybe":    "want yes or no",
		"replicas: 0":                  "For a single Redis, enter 1",
		"down-after: 3m":               "enter 1m0s",
		"topology: cluster":            "cannot model a Cluster",
		"wait-replicas: 0":             "--wait-replicas",
		"instances: 100000":            "--instances",
		"rate: 0":                      "--rate",
		"rate: [100 200]":              "want plain numbers",
		"rate: [1,500, 3,500]":         "rise or fall",
		"rate:\n- 1,500\n- 2000":       "thousands separator",
		"slo: |\n  p99=5ms\n  p50=1ms": "want a comma",
		"slo: p99=100ms 200ms":         "no space within",
		"out: [a, b]":                  "want one name",
		"kills-per-year: often":        "want one number",
	} {
		_, err := reviewPlan(t, typed)
		message := fmt.Sprint(err)
		if !strings.Contains(message, want) || regexp.MustCompile(`strconv|time: `).MatchString(message) {
			t.Errorf("%q: got %q, want it to say %q in plain words", typed, message, want)
		}
		for _, flag := range regexp.MustCompile(`--([\w-]+)`).FindAllStringSubmatch(message, -1) {
			if usual.Flag(flag[1]) == nil {
				t.Errorf("%q: got %q, but a review has no %s", typed, message, flag[0])
			}
		}
	}
}

func TestScenarioGroups_AnyCase(t *testing.T) {
	for _, group := range []string{"All", "CORE"} {
		f := &failoverFlags{plan: failover.DefaultPlan(), scenarios: group}
		f.plan.Paths, f.plan.Scenarios = workloads.All(), nil
		if err := f.parseSelection(); err != nil || f.plan.Scenarios == nil {
			t.Errorf("%s: got %v and no scenarios", group, err)
		}
	}
}

// A resumed measurement reads its rates from what they have printed.
func TestRateList_ReadsItself(t *testing.T) {
	for _, want := range []rateList{{20, 500}, {1000, 3000}, {1, 0.5}, {100, 200}, {50, 100}} {
		var got rateList
		if err := got.Set(want.String()); err != nil || fmt.Sprint([]float64(got)) != fmt.Sprint([]float64(want)) {
			t.Errorf("%q: got %v, %v", want.String(), got, err)
		}
	}
}

func TestFiles_LimitOfSize(t *testing.T) {
	dir := t.TempDir()
	large := filepath.Join(dir, "run.json")
	must(0, os.WriteFile(large, nil, 0o600))(t)
	must(0, os.Truncate(large, disk.MaxResultSize+1))(t)
	for want, args := range map[string][]string{
		"limit of 256 MiB":                       {"plot", dir},
		"run.json: it is larger":                 {"run", "--config", large},
		"/dev/zero: it is larger":                {"run", "--config", "/dev/zero"},
		"want a duration":                        {"run", "--config", writeConfig(t, "ttl: "+strings.Repeat("x", 500_000))},
		"the record would be too large to open;": {"run", "--rounds=100000"},
	} {
		status, _, stderr := call(t, args...)
		if status != exitUsage || !strings.Contains(stderr, want) || len(stderr) > 1000 {
			t.Errorf("lockcost %q: got status %d and %.1000q, want a short refusal that says %q", args, status, stderr, want)
		}
	}
}

func TestAddress_Placeholder(t *testing.T) {
	addr := processtest.Redis(t, "requirepass $LITERAL")
	for _, password := range []string{"${REDIS_PASSWORD}", "$REDIS_PASSWORD", "<password>", "[YOUR-PASSWORD]"} {
		file := writeConfig(t, "redis: redis://:"+password+"@"+addr)
		status, _, stderr := call(t, "run", "--config", file, "--out", t.TempDir())
		if status == exitOK || !strings.Contains(stderr, "does not expand") || !strings.Contains(stderr, "LOCKCOST_REDIS") {
			t.Errorf("%s: got status %d and %q, want the advice to use the variable", password, status, stderr)
		}
	}
	// A real password may look like a placeholder.
	callDone(t, "run", "--redis", "redis://:$LITERAL@"+addr+"\n", "--paths=setnx", "--rate=50", "--rounds=1",
		"--duration=200ms", "--out", t.TempDir())
}

func TestRun_AnnouncesItsLoad(t *testing.T) {
	_, stderr := callDone(t, "run", "--redis", processtest.Redis(t), "--paths=setnx", "--rate=50", "--rounds=1",
		"--duration=200ms", "--out", t.TempDir())
	announcement := regexp.MustCompile(
		`\AUsing .*\n(checking .*\n)+Your servers will get 50 jobs a second for about \d seconds.*\ncalibrating`)
	if !announcement.MatchString(stderr) {
		t.Errorf("got %q, want the servers, and their load before any is sent", stderr)
	}
}

func TestRun_RefusesAJobRateThatItCannotKeep(t *testing.T) {
	status, _, stderr := call(t, "run", "--redis", processtest.Redis(t), "--ledger", "postgres://u@127.0.0.1:1/shop",
		"--paths=fencing:token=ledger", "--job-rate=20", "--out", t.TempDir())
	if status != exitUsage || !strings.Contains(stderr, "every acquire of fencing:token=ledger uses your database") {
		t.Errorf("got status %d and %q, want a refusal", status, stderr)
	}
}

func TestAddress_Parameters(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	for _, c := range []struct {
		engine  *env.ServerKind
		works   string
		refused map[string]string
	}{
		{nil, "charset=utf8mb4,utf8&loc=Europe/Berlin&timeout=5s&readTimeout=30s&writeTimeout=30s&parseTime=true&" +
			"tls=preferred&allowNativePasswords=true&checkConnLiveness=false&clientFoundRows=true&compress=true&" +
			"interpolateParams=false&maxAllowedPacket=0&multiStatements=true&rejectReadOnly=true&timeTruncate=1us&" +
			"connectionAttributes=team:shop,tier:test&sql_mode=%27ANSI_QUOTES,STRICT_ALL_TABLES%27", map[string]string{
			"useSSL=false&autocommit=1":    "remove useSSL from the address; for TLS, write tls=true",
			"serverTimezone=Europe/Berlin": "remove serverTimezone from the address",
			"timeout=5&parseTime=true":     `the parameter "timeout"`,
		}},
		{postgres.Servers, "connect_timeout=5&application_name=shop&sslmode=prefer", map[string]string{
			"schema=public": "remove schema from the address",
			"sslmode=yes":   `the parameter "sslmode"`,
		}},
	} {
		s := processtest.Start(t, env.Spec{Ledger: true, LedgerService: c.engine, RelaxedLedger: true})
		base, _, _ := strings.Cut(ledgerURL(t, s), "?")
		run := func(query string) []string {
			return []string{"run", "--redis", s.Redis.Primary, "--ledger", base + "?" + query, "--paths=intent", "--rate=50",
				"--rounds=1", "--duration=200ms", "--out", t.TempDir()}
		}
		callDone(t, run(c.works)...)
		for query, want := range c.refused {
			if status, _, stderr := call(t, run(query)...); status == exitOK || !strings.Contains(stderr, want) {
				t.Errorf("%s: got status %d and %q, want it to say %q", query, status, stderr, want)
			}
		}
	}
}

func ledgerURL(t *testing.T, s *env.Stack) string {
	t.Helper()
	a := must(database.Parse(s.Ledger))(t)
	u := url.URL{Scheme: string(a.Engine), User: url.UserPassword(a.Credentials()), Host: a.Addr, Path: a.Database}
	return u.String()
}

// Git would otherwise give the scripts of a clone with core.autocrlf=true the line ends of Windows.
func TestCheckout_KeepsLineEnds(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		envtest.Missing(t, err)
	}
	// With a repository of its own, the test also runs in a copy of the source that is no clone.
	repository := t.TempDir()
	must(exec.Command("git", "init", "--bare", repository).Output())(t)
	out := must(exec.Command("git", "-C", "../../..", "--git-dir", repository, "--work-tree", ".",
		"check-attr", "eol", "env/deps.sh").Output())(t)
	if !strings.HasSuffix(string(out), "eol: lf\n") {
		t.Errorf("got %q, want lf", out)
	}
}
