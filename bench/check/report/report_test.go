package report

import (
	"encoding/xml"
	"errors"
	"regexp"
	"strings"
	"testing"

	"lockcost/results/resultstest"
)

// checkReport returns a report with every verdict.
func checkReport() *Report {
	noKey := Cause{Name: "no-key", Kind: CauseGuard, Text: "The payments had no idempotency key."}
	killed := Cause{Name: "holder-killed", Kind: CauseLimit, Text: "No lock prevents this."}
	early := Cause{
		Name: "released-before-commit", Kind: CauseBug,
		Text: "The lock was released before COMMIT, so the second request read an order that was still unpaid. " +
			"Release it after the transaction.",
	}
	timeline := []Line{
		{Instance: "A", Text: "gets the request"}, {Text: "lock:7 is lost"},
		{Instance: "B", Server: "database", Text: "SELECT a < b FROM t"},
	}
	finding := func(name, reason string, causes ...Cause) Finding {
		return Finding{Name: name, Verdict: Failed, Reason: reason, Causes: causes, Timeline: timeline}
	}
	r := &Report{
		Steps: []Step{{Server: "redis", Text: "SET lock:7 … NX"}, {Server: "database", Text: "COMMIT"}},
		Lock:  &Lock{Key: "lock:*", DB: 2, LeaseNS: 10e9},
		Checks: []Check{
			{Name: "repeat", Summary: "a second request", Verdict: OK, Schedules: 1},
			{
				Name: "race", Summary: "two at once", Verdict: Failed, Schedules: 8, Failed: 1, NotReached: 2,
				Findings: []string{"released-before-commit/charged-twice"},
			},
			{
				Name: "hang-up", Summary: "the caller hangs up", Verdict: Warning, Schedules: 2,
				Findings: []string{"lock-not-released"},
			},
			{Name: "decline", Verdict: NotTested, Reason: "it needs --pay-other-card"},
			{
				Name: "holder-killed", Summary: "the instance is killed", Verdict: Failed, Schedules: 3, Failed: 3,
				Findings: []string{"holder-killed/charged-twice"},
			},
			{
				Name: "crash-disconnected", Summary: "Redis crashes", Verdict: Inconclusive, Schedules: 1,
				Inconclusive: 1, Reason: "B did not reach the new primary", Timeline: timeline,
			},
		},
		Findings: []Finding{
			finding("released-before-commit/charged-twice", "charged twice", early, noKey),
			finding("holder-killed/charged-twice", "charged twice", killed, noKey),
			finding("lock-not-released", "", Cause{Name: "lock-not-released", Text: "Release it on every path."}),
		},
		Changes: []Change{
			{
				Name: "one-intent", Advice: "Confirm one payment intent.", Harm: "charged twice", Timeline: timeline,
				Mistakes: []string{"The lock is released before the commit."}, WithoutFault: []string{"race"},
				Faults: []string{"lock-lost", "reply-lost"}, Findings: []string{"released-before-commit/charged-twice"},
			},
			{
				Name: "stored-key", Advice: "Store a key.", Harm: "charged twice", Timeline: timeline, Accepted: true,
				Faults: []string{"holder-killed"}, Findings: []string{"holder-killed/charged-twice"},
			},
		},
		Serial: []SerialOutcome{
			{State: "open"}, {Request: "request", Done: true, Output: "paid", State: "paid\n1", Paid: 100},
			{Request: "request", State: "paid\n1", Paid: 100},
		},
		Inferred:      []string{"The work is done when the service answers."},
		StateCompared: true, UnusedAccepts: []string{"lock-lost/done-twice"},
	}
	r.Findings[1].Accepted, r.Findings[2].Verdict = true, Warning
	for i := range r.Checks {
		r.Checks[i].DurationNS = 1250e6
	}
	return r
}

func TestWriteText_Golden(t *testing.T) {
	var out strings.Builder
	write := func(r *Report, details bool) {
		if err := WriteText(&out, r, details); err != nil {
			t.Fatal(err)
		}
		out.WriteString("====\n")
	}
	write(checkReport(), false)
	ok := checkReport()
	write(&Report{
		Steps: ok.Steps, Checks: ok.Checks[:1], Serial: ok.Serial, Inferred: ok.Inferred,
		RefusedHosts: []string{"mail.example"}, UncountedCalls: []string{"POST pay.example/confirm"},
	}, true)
	resultstest.Golden(t, "check.txt", out.String())
}

func checkMarkdown(t *testing.T, r *Report) string {
	t.Helper()
	var out strings.Builder
	if err := WriteMarkdown(&out, r, nil); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWriteMarkdown_Golden(t *testing.T) {
	resultstest.Golden(t, "check.markdown", checkMarkdown(t, checkReport()))
}

// Text from the service must not inject lines or markup into the page or a diagram.
func TestWriteMarkdown_Escaping(t *testing.T) {
	const hostile = "x\n```\n# [a](http://b) <img> `c` | %% ; end: $$d$$ &#96; ~e~ @f www.g.example"
	r := checkReport()
	r.Changes[0].Harm, r.Changes[0].Advice, r.Checks[5].Reason = hostile, hostile, hostile
	r.Serial[1].State, r.Serial[1].Output = hostile, hostile
	r.Changes[0].Timeline[0].Text, r.Changes[0].Timeline[1].Text, r.Changes[0].Timeline[2].Text = hostile, hostile, hostile
	got, plain := checkMarkdown(t, r), checkMarkdown(t, checkReport())
	for _, markup := range []string{"\n", "`", "|", "[", "<img", "$", "~", "@", "&#96; ~", "end:"} {
		if strings.Count(got, markup) != strings.Count(plain, markup) {
			t.Errorf("%q gets through:\n%s", markup, got)
		}
	}
	page, diagram, _ := strings.Cut(got, "```mermaid")
	if strings.Contains(page, "www.") {
		t.Errorf("the page has a link:\n%s", page)
	}
	diagram, _, _ = strings.Cut(diagram, "```")
	if rest := regexp.MustCompile(`#\d+;`).ReplaceAllString(diagram, ""); strings.ContainsAny(rest, "#;%") {
		t.Errorf("the diagram has markup:\n%s", diagram)
	}
}

func TestWriteJUnit_Golden(t *testing.T) {
	var out strings.Builder
	// XML has no way to write the escape character, which the user's commands may print.
	if err := WriteJUnit(&out, checkReport(), errors.New("instance A has exited: \x1b[31m")); err != nil {
		t.Fatal(err)
	}
	if err := xml.Unmarshal([]byte(out.String()), new(junitSuite)); err != nil {
		t.Error(err)
	}
	resultstest.Golden(t, "check.xml", out.String())
}

func TestWrite_NoPayment(t *testing.T) {
	for _, noPayment := range []bool{false, true} {
		r := &Report{Checks: checkReport().Checks[:1], StateCompared: true, NoPayment: noPayment}
		var text, junit strings.Builder
		if err := errors.Join(WriteText(&text, r, false), WriteJUnit(&junit, r, nil)); err != nil {
			t.Fatal(err)
		}
		for _, output := range []string{text.String(), junit.String(), checkMarkdown(t, r)} {
			if strings.Contains(output, "no payment was seen") != noPayment {
				t.Errorf("with NoPayment %t, got:\n%s", noPayment, output)
			}
		}
	}
}
