package text

import (
	"encoding/xml"
	"errors"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

// checkReport returns a report with every verdict.
func checkReport() *results.CheckReport {
	noKey := results.Cause{Name: "no-key", Kind: results.CauseGuard, Text: "The payments had no idempotency key."}
	killed := results.Cause{Name: "holder-killed", Kind: results.CauseLimit, Text: "No lock prevents this."}
	early := results.Cause{
		Name: "released-before-commit", Kind: results.CauseBug,
		Text: "The lock was released before COMMIT, so the second request read an order that was still unpaid. " +
			"Release it after the transaction.",
	}
	r := &results.CheckReport{
		Lock: &results.ServiceLock{Key: "lock:{order}", DB: 2, LeaseNS: 10e9, Renewed: new(false)},
		Checks: []results.Check{
			{Name: "repeat", Summary: "a second request", Verdict: results.CheckOK, Accepted: true, Recorded: new(1)},
			{Name: "simultaneous", Summary: "two at once", Verdict: results.CheckWarning, Causes: []results.Cause{early}},
			{
				Name: "slow-commit", Summary: "the commit is slow", Verdict: results.CheckFailed, Reason: "charged twice",
				Causes: []results.Cause{early, noKey},
			},
			{Name: "decline", Summary: "a decline", Verdict: results.CheckNotTested, Reason: "it needs --pay-other-card"},
			{
				Name: "crash-unreplicated", Summary: "Redis crashes", Verdict: results.CheckInconclusive,
				Reason: `B answered the second request before it got to the lock or the order: "<h1>Busy & slow</h1>"`,
			},
			{
				Name: "holder-killed", Summary: "the holder is killed", Verdict: results.CheckFailed, Reason: "charged twice",
				Accepted: true, Causes: []results.Cause{killed, noKey},
			},
		},
	}
	for i := range r.Checks {
		r.Checks[i].DurationNS = 1250e6
		r.Checks[i].Timeline = []results.CheckStep{{Text: "A is asked to pay"}, {AtNS: 60e6, Text: "A pays"}}
	}
	return r
}

func TestWriteCheck_Golden(t *testing.T) {
	var out strings.Builder
	write := func(r *results.CheckReport, details bool) {
		if err := WriteCheck(&out, r, details); err != nil {
			t.Fatal(err)
		}
		out.WriteString("====\n")
	}
	write(checkReport(), false)
	ok := checkReport().Checks[:1]
	ok[0].Accepted, ok[0].Recorded = false, nil
	write(&results.CheckReport{Asynchronous: true, IgnoredCalls: []string{"POST /v1/customers"}, Checks: ok}, true)
	write(&results.CheckReport{Lock: &results.ServiceLock{Key: "payments"}}, false)
	resultstest.Golden(t, "check.txt", out.String())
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
