package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace/tracetest"
	"lockcost/bench/check/internal/verdict"
	"lockcost/bench/check/report"
)

const locked = "lock read write commit unlock done"

// known returns what is known about a service whose serial run is the script.
func known(script string) Known {
	run, p := tracetest.Parse("sent "+script, ""), new(verdict.Profile)
	p.Locks, _ = verdict.FindLocks(run)
	p.Steps[0] = p.StepsOf(run)
	p.SetSchema(verdict.Schema{Tables: []string{"orders", "users"}})
	return Known{Description: service.Description{Start: "start", Request: "request"}, Profile: p}
}

// played adds the result of a schedule that has held the first request before its step with that number, from 1.
func (k Known) played(fault string, step int, script, harm string) Known {
	c := k.Commands()[0]
	r := Result{Fault: fault, Schedule: Schedule{First: c, Second: c, At: k.Profile.Steps[0][step-1]}}
	r.Run, r.Result, r.Harm = tracetest.Parse(script, ""), report.OK, harm
	if harm != "" {
		r.Result = report.Failed
	}
	k.Results = append(slices.Clip(k.Results), r)
	return k
}

// describe lists the schedules of a plan by the numbers of their steps, or returns "none" and its obstacle.
func (k Known) describe(p Plan) string {
	if p.Obstacle != "" {
		return "none: " + p.Obstacle
	}
	number := func(s verdict.Step) int {
		return 1 + slices.IndexFunc(k.Profile.Steps[0], func(other verdict.Step) bool { return other.Position == s.Position })
	}
	var words []string
	for _, s := range p.Schedules {
		word := fmt.Sprint(number(s.At))
		switch {
		case s.AfterEnd():
			word = "end"
		case s.Before:
			word = "before-" + word
		case s.Until != nil:
			word += fmt.Sprint("/", number(*s.Until))
		case s.Delay > 0:
			word += fmt.Sprint("+", s.Delay)
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestPlans(t *testing.T) {
	const (
		refused   = "sent lock read held B sent refused fails A resumed"
		overtaken = "sent lock read held lost B sent " + locked + " A resumed"
		claimed   = "claim read write commit done"
	)
	asynchronous := func(k Known) Known {
		k.Profile.Asynchronous = true
		return k
	}
	recovering := func(k Known) Known {
		k.Recovery = 5 * time.Second
		return k
	}
	paying := func(path string) Known {
		k := known("lock pay write commit done")
		k.PayOtherCard, k.Profile.Steps[0][1].Event.Step.Key = "other card", path
		return k
	}
	for name, test := range map[string]struct {
		plan  func(Known) Plan
		known Known
		want  string // a prefix, if the plan has an obstacle
	}{
		"a race at each step":           {Race, known(locked), "1 2 3 4 5"},
		"and at each item of a loop":    {Race, known("done read write read write commit"), "1 2 3 4 5"},
		"but not within a long one":     {Race, known(strings.Repeat("get ", 1000) + "write commit"), "1 1000 1001 1002"},
		"the lock is lost while held":   {LockLost, known(locked), "2 3 4 5"},
		"a marker is lost afterwards":   {LockLost, known("tick write commit done"), "2 3 end"},
		"a cache entry is never lost":   {LockLost, known("get fill write commit evict done"), "none: the request"},
		"nor a lock where a race fails": {LockLost, known(locked).played(FaultRace, 3, refused, "harm"), "2 4 5"},

		"a reply is lost if it matters": {ReplyLost, known(locked), "1 4 5"},
		"each step fails alone":         {StepFails, known("lock pay write commit done"), "1 3 4"},
		"a kill after each effect":      {Kill, known(locked), "1 4 5"},
		"and after the answer":          {Kill, known("claim done read write commit"), "1 4 before-2 before-3 before-4"},
		"and after B's, whatever B wrote": {
			Kill, known(claimed).played(FaultRace, 3, "sent claim read held B sent claim done A resumed", ""), "1 4 before-3",
		},
		"a hang-up despite a late step": {HangUp, known("write commit done claim"), "1 2"},
		"a worker needs its recovery":   {Interrupting(Kill), asynchronous(known(locked)), "none: the service works in"},
		"and is then interrupted":       {Interrupting(Kill), recovering(asynchronous(known(locked))), "1 4 5"},

		"an intent is canceled": {IntentCanceled, paying("/v1/payment_intents"), "2"},
		"but a charge has none": {IntentCanceled, paying("/v1/charges"), "none: the request confirms no"},
		"and not if a decline fails": {
			IntentCanceled, paying("/v1/payment_intents").played(FaultDecline, 2, "sent lock fails", "harm"), "none: a decline",
		},

		"an unreachable lock is followed by a race": {Unreachable, known(locked), "1/3 2 3 4 5"},
		"a crash under the lock, and after the end": {Crash, known(locked), "3 end"},
		"also if a race fails":                      {Crash, known(locked).played(FaultRace, 3, refused, "harm"), "end"},
		"a crash after a write to Redis":            {Crash, known("fill done"), "end"},
		"no crash without one":                      {Crash, known("get write commit done"), "none: the request writes"},

		"a lease is outlasted where its loss does harm": {
			SlowStep, known(locked).played(FaultLockLost, 4, overtaken, "harm"), "4+11s",
		},
		"and not if that does none": {
			SlowStep, known(locked).played(FaultLockLost, 3, overtaken, ""), "none: losing the lock",
		},
		"a claim in the database is outlasted at each write": {SlowStep, recovering(known(claimed)), "3+6s 4+6s"},
		"unless it keeps nobody out": {
			SlowStep, known(claimed).played(FaultRace, 3, "sent claim read held B sent "+claimed+" A resumed", ""), "4+3s",
		},
		"one transaction has no lease": {SlowStep, known("read write commit done"), "none: the request has no lease"},

		"the second request is held at each step that it has made": {
			SecondRound(FaultRace), known(claimed).played(FaultRace, 2, "sent claim held B sent claim read write A resumed", ""),
			"2/2 2/3",
		},
		"but not at those of its retry": {
			SecondRound(FaultRace),
			known(claimed).played(FaultRace, 2, "sent claim held B sent claim fails sent claim read write A resumed", ""), "",
		},
		"nor after a failure": {
			SecondRound(FaultRace), known(claimed).played(FaultRace, 2, "sent claim held B sent claim read A resumed",
				"harm"), "",
		},
	} {
		got := test.known.describe(test.plan(test.known))
		if got != test.want && (!strings.HasPrefix(test.want, "none") || !strings.HasPrefix(got, test.want)) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// The reduction may leave out a schedule of a long request only if it moves reads of a table that nobody writes.
func TestPlanSecondRound_Reduction(t *testing.T) {
	const second = " held B sent claim write commit done A resumed"
	plan := func(read string) string {
		k := known("claim " + read + " write commit " + strings.Repeat("get fill evict ", 5) + "done")
		k.Profile.Schema.Tables = append(k.Profile.Schema.Tables, "claims")
		k = k.played(FaultRace, 2, "sent claim"+second, "").played(FaultRace, 3, "sent claim "+read+second, "")
		return k.describe(SecondRound(FaultRace)(k))
	}
	got := []string{plan("other-read"), plan("read"), plan("get")}
	want := []string{"2/3 2/4", "2/3 2/4 3/3 3/4", "2/3 2/4 3/3 3/4"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestPlanBurst_GathersAtEachWrite(t *testing.T) {
	k := known("read write commit claim done")
	if got := k.describe(Burst(k)); !strings.HasPrefix(got, "2 4 1 2 4 1") {
		t.Errorf("got %q", got)
	}
}
