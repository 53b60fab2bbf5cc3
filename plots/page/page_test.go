package page

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

const referenceDir = "../../results/reference/review"

func reference(t *testing.T) *analysis.Review {
	t.Helper()
	return resultstest.Reference[analysis.Review](t, "review/review.json")
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	content, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func markdownOf(t *testing.T, r *analysis.Review) string {
	t.Helper()
	dir := t.TempDir()
	if err := Save(r, dir); err != nil {
		t.Fatal(err)
	}
	return read(t, dir, MarkdownFile)
}

func TestSave_Reference(t *testing.T) {
	got := markdownOf(t, reference(t))
	if got != read(t, referenceDir, MarkdownFile) {
		t.Errorf("the reference page is outdated; run: lockcost plot results/reference/review")
	}
	prose, _, _ := strings.Cut(got, "## How it was measured")
	if term := regexp.MustCompile(`(?i)\b(paths?|ledger|guards?|driver)\b`).FindString(prose); term != "" {
		t.Errorf("the page uses the term %q, which it does not explain", term)
	}
	guide := read(t, "../../bench/review", "README.md")
	quoted := strings.Join(strings.Fields(strings.ReplaceAll(guide, "\n>", "")), " ")
	for _, a := range (review{reference(t)}).answers() {
		if !strings.Contains(quoted, a.Text) {
			t.Errorf("bench/review/README.md lacks the reference's answer: %s", a.Text)
		}
	}
}

// The advice is the code that lockcost check passes.
func TestPayCode(t *testing.T) {
	if !strings.Contains(read(t, "../../bench/check/examples/go", "pay.go"), payCode) {
		t.Error("pay.go.txt is no longer an excerpt of the example")
	}
}

func TestSave_OtherOutcomes(t *testing.T) {
	shortLease := func(r *analysis.Review, retries int) {
		r.Today.Renews, r.Today.LeaseNS = false, int64(10*time.Second)
		r.Service.SlowHoldNS, r.Service.Retries, r.Service.AcquireTimeoutNS = int64(13*time.Second), retries, 0
	}
	for want, change := range map[string]func(*analysis.Review){
		"86,000 payments a day outlast the lock's TTL of 10 s. Any request between 10 s and 13 s": func(r *analysis.Review) {
			shortLease(r, 3)
		},
		"every day, they leave 86,000 orders charged twice": func(r *analysis.Review) { shortLease(r, 4) },

		"| no harm | no harm |\n| The reply":     func(r *analysis.Review) { r.Service.Retries = 20 },
		"not recorded if our retries end":        func(*analysis.Review) {},
		"Also retry unfinished orders":           func(r *analysis.Review) { r.Service.Retries = 0 },
		"mostly from lost replies, not counting": func(r *analysis.Review) { r.Service.LostRepliesPerMillion = 0.5 },
		"in place of a fencing token":            func(r *analysis.Review) { r.Today.Guard = "token" },
		"but not the balance of an account":      func(r *analysis.Review) { r.Service.Keys = 5 },
		"counts only the harm to orders":         func(r *analysis.Review) { r.Service.Keys = 5 },
		"Our retries die with their instance":    func(r *analysis.Review) { r.Service.InProcessRetries = true },
		"estimate only for planned failovers":    func(r *analysis.Review) { r.Service.KillsPerYear = 0 },
		"Lost replies of the provider do the most harm": func(r *analysis.Review) {
			shortLease(r, 4)
			r.Service.LostRepliesPerMillion = 2000
		},
		"or commit; its latency is inconclusive": func(r *analysis.Review) {
			for i := range r.Remedies {
				r.Remedies[i].Cost = nil
			}
		},
		"supports no change":          func(r *analysis.Review) { r.Changed.Safety.Incomplete = 1 },
		"No safeguard is missing":     func(r *analysis.Review) { r.Today, r.Changed = *r.Changed, nil },
		"No order was recorded twice": func(r *analysis.Review) { r.Service.DatabaseOnly = true },
		"stuck until somebody asks the provider: about 52": func(r *analysis.Review) {
			r.Service.NoProviderKeys, r.Changed, r.Unlocked = true, nil, nil
		},
		"failover, which can lose records, could not be tested": func(r *analysis.Review) {
			r.Untestable = []results.FaultClass{results.ClassLedgerFailover}
		},
		"Without any fault: WRONG DATA": func(r *analysis.Review) {
			r.Anomalies = []results.Anomaly{{Kind: results.DuplicateCharge, Count: 1, Paths: []string{"setnx"}}}
		},
		"## A failover drill on our own Redis":             func(r *analysis.Review) { r.Drill = &results.Drill{} },
		"| Redis has a planned failover | unknown |":       func(r *analysis.Review) { r.Times.PlannedFailovers = 0 },
		"inconclusive: the measuring machine was too busy": func(r *analysis.Review) { r.Remedies[0].Problem = "saturated" },
		"its latency is inconclusive":                      func(r *analysis.Review) { r.Remedies[0].Problem = "saturated" },
	} {
		r := reference(t)
		change(r)
		for _, d := range r.Designs() {
			d.Risks = analysis.RisksOf(r.Service, *d, r.Times)
		}
		if got := markdownOf(t, r); !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant it to contain %q", got, want)
		}
	}
}

func TestAmount(t *testing.T) {
	for n, want := range map[float64]string{0: "0", 0.0163: "0.016", 4.24: "4.2", 99.7: "100", 12345: "12,000"} {
		if got := amount(n); got != want {
			t.Errorf("amount(%v) = %q, want %q", n, got, want)
		}
	}
}
