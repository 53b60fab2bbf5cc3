package page

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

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
	if term := regexp.MustCompile(`(?i)\b(paths?|ledger|guards?|stratum|strata|driver)\b`).FindString(prose); term != "" {
		t.Errorf("the page uses the term %q, which it does not explain", term)
	}
	readme := strings.Join(strings.Fields(strings.ReplaceAll(read(t, "../..", "README.md"), "\n>", "")), " ")
	for _, a := range newReview(reference(t)).answers() {
		if !strings.Contains(readme, a.Text) {
			t.Errorf("README.md lacks the reference's answer: %s", a.Text)
		}
	}
}

func TestSave_OtherOutcomes(t *testing.T) {
	risks := func(r *analysis.Review, trials int) {
		for i, risk := range r.Candidates[0].Risks {
			r.Candidates[0].Risks[i] = analysis.Risk{Class: risk.Class, PerYear: risk.PerYear, Trials: trials}
		}
	}
	for want, change := range map[string]func(*analysis.Review){
		"under 46 % of these events cause any": func(r *analysis.Review) { risks(r, 5) },
		"Unknown: a planned failover caused none": func(r *analysis.Review) {
			risks(r, 5)
			r.Candidates[0].Risks[0].PerYear, r.Candidates[0].Risks[0].Harmful = 0, 1
		},
		"Do not rely on the recommendation":           func(r *analysis.Review) { r.Compared()[1].Risks[0].Harmful = 1 },
		"in place of a fencing token":                 func(r *analysis.Review) { r.Candidates[0].Guard = "token" },
		"Unknown: no trial of a crash was conclusive": func(r *analysis.Review) { risks(r, 0) },
		"support no change":                           func(r *analysis.Review) { r.Recommended = "" },
		"Nothing: in 10 kinds":                        func(r *analysis.Review) { r.Recommended = r.Service.Path },
		"How many orders a year are recorded twice?":  func(r *analysis.Review) { r.Service.DatabaseOnly = true },
		"measured at 62.5 orders a second":            func(r *analysis.Review) { r.CostRatePerS = 62.5 },
		"Without any fault: WRONG DATA": func(r *analysis.Review) {
			r.Anomalies = []results.Anomaly{{Kind: results.DuplicateCharge, Count: 1, Paths: []string{"setnx"}}}
		},
		"Yes, in a crash with replication lag": func(r *analysis.Review) { r.Candidates[0].Risks[0].Harmful = 1 },
		"## A failover drill on our own Redis": func(r *analysis.Review) { r.Drill = &results.Drill{} },
		"the change adds an unknown time": func(r *analysis.Review) {
			r.Incident, r.Headroom, r.Compared()[1].Latency = nil, nil, nil
		},
	} {
		r := reference(t)
		change(r)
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
