package verdict

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
)

var (
	lockKey  = trace.Key{Name: "lock:7"}
	limitKey = trace.Key{Name: "requests:7"}
)

func redisEvent(operation string, key trace.Key, changes ...trace.Change) trace.Event {
	step := trace.Step{Server: trace.Redis, Kind: trace.Write, Operation: operation, Text: operation, Key: key.Name}
	return trace.Event{Kind: trace.Executed, Step: step, Reply: trace.Reply{Changes: changes}}
}

func sqlEvent(operation string, kind trace.Kind) trace.Event {
	step := trace.Step{Server: trace.Database, Kind: kind, Operation: operation, Text: operation}
	return trace.Event{Kind: trace.Executed, Step: step, Reply: trace.Reply{InTransaction: kind != trace.Commit}}
}

// words are the events from which parse builds a log.
var words = map[string]trace.Event{
	"sent":  {Kind: trace.Sent},
	"other": {Kind: trace.Sent, Command: 1},
	"retry": {Kind: trace.Sent, Retry: true},
	"done":  {Kind: trace.Answered, Done: true},
	"fails": {Kind: trace.Answered},

	"lock":    redisEvent("SET", lockKey, trace.Change{Key: lockKey, Event: "set", Exists: true, TTL: 10 * time.Second}),
	"forever": redisEvent("SET", lockKey, trace.Change{Key: lockKey, Event: "set", Exists: true}),
	"refused": redisEvent("SET", lockKey),
	"unlock":  redisEvent("DEL", lockKey, trace.Change{Key: lockKey, Event: "del"}),
	"limit":   redisEvent("INCR", limitKey, trace.Change{Key: limitKey, Event: "incrby", Exists: true, TTL: time.Minute}),
	"read":    sqlEvent("SELECT", trace.Read),
	"write":   sqlEvent("UPDATE", trace.Write),
	"commit":  sqlEvent("COMMIT", trace.Commit),
	"pay": {
		Kind: trace.Executed, Step: trace.Step{Server: trace.Provider, Kind: trace.Write, Operation: "POST", Text: "POST"},
		Reply: trace.Reply{Call: provider.Call{Outcome: provider.Charged, Money: provider.Money{Paid: 100}, Changed: true}},
	},

	"held":    {Kind: trace.Held},
	"lost":    {Kind: trace.Lost, Key: lockKey},
	"expires": {Kind: trace.Expired, Key: lockKey},
	"ended":   {Kind: trace.LeaseEnded, Key: lockKey},
	"killed":  {Kind: trace.Killed},
	"hangs":   {Kind: trace.HungUp},
}

// parse turns a script such as "A sent lock B sent refused" into a run. "A" and "B" switch between the instances, and
// an event belongs to the latest request of its instance.
func parse(script, state string) trace.Run {
	run, instance, requests, sent := trace.Run{ID: "7", State: state}, "A", map[string]int{}, 0
	for word := range strings.FieldsSeq(script) {
		e, isEvent := words[word]
		if !isEvent {
			instance = word
			continue
		}
		if e.Kind == trace.Sent {
			requests[instance] = sent
			sent++
		}
		e.Index, e.Request = len(run.Log), requests[instance]
		if !e.Removes() {
			e.Instance = instance
		}
		if e.Kind == trace.Executed {
			e.Shape = e.Step.Shape(run.ID)
		}
		run.Log = append(run.Log, e)
	}
	return run
}

// profileOf returns the profile of a request that turns the state 0 into 100.
func profileOf(steps string) *Profile {
	run := parse("sent "+steps+" done", "100")
	p := &Profile{Locks: FindLocks(run), Initial: "0", Serial: []Serial{{State: "0"}, SerialOf(run)}}
	p.Steps[0] = p.StepsOf(run)
	return p
}

const (
	work   = " read write commit "
	locked = " lock" + work + "unlock "
	paying = " lock read pay write commit unlock "
)

func TestJudge(t *testing.T) {
	repeatable := func(p *Profile) {
		p.Repeatable, p.Serial = true, append(p.Serial, Serial{Sent: [2]int{2}, Done: [2]int{2}, State: "200"})
	}
	lastSeat := func(p *Profile) {
		p.Serial = append(p.Serial, Serial{Sent: [2]int{0, 1}, Done: [2]int{0, 1}, State: "bob"},
			Serial{Sent: [2]int{1, 1}, Done: [2]int{1, 0}, State: "100"},
			Serial{Sent: [2]int{1, 1}, Done: [2]int{0, 1}, State: "bob"})
	}
	refusesRepeats := func(p *Profile) {
		p.Serial = append(p.Serial, Serial{Sent: [2]int{2}, Done: [2]int{1}, State: "100"})
	}
	asynchronous := func(p *Profile) { p.Asynchronous = true }
	for name, test := range map[string]struct {
		steps, script, state string
		change               func(*Profile)
		want                 string // the result, or the harm, followed by the causes or the bugs
	}{
		"a refusal is no harm": {
			locked, "sent lock held B sent refused fails A" + work + "unlock done B retry lock read unlock done",
			"100", nil, "ok",
		},
		"released before the commit": {
			"lock read write unlock commit",
			"sent lock read write unlock held B sent lock read A commit done B write unlock commit done", "200", nil,
			"done-twice released-before-commit",
		},
		"the same bug without harm": {
			"lock read write unlock commit", "sent lock read write unlock held commit done", "100", nil,
			"warning released-before-commit",
		},
		"stale read": {
			"read lock write commit unlock",
			"sent read held B sent read lock write commit unlock done A lock write commit unlock done", "200", nil,
			"done-twice stale-read",
		},
		"no lock": {work, "sent read held B sent" + work + "done A write commit done", "200", nil, "done-twice no-lock"},
		"ignored lock": {
			locked, "sent lock read held B sent refused" + work + "done A write commit unlock done", "200", nil,
			"done-twice ignored-lock",
		},
		"lost lock": {
			locked, "sent lock read held lost B sent" + locked + "done A write commit done", "200", nil,
			"done-twice lock-lost no-conditional-write",
		},
		"a lease that ends during a race has its own name": {
			locked, "sent lock read held expires B sent" + locked + "done A write commit done", "200", nil,
			"done-twice lease-ended no-conditional-write",
		},
		"foreign release": {
			locked, "sent lock held lost B sent lock held A" + work + "unlock done B read done", "100", nil,
			"warning release-without-owner-check",
		},
		"repeated serially": {
			locked, "sent" + locked + "done B sent" + locked + "done", "200", nil, "done-twice not-idempotent",
		},
		"killed after the payment": {
			paying, "sent lock read pay killed fails ended B retry" + paying + "done", "100", nil,
			"charged-twice holder-killed no-key",
		},
		"a lock without a lease": {
			locked, "sent forever killed fails B retry refused fails", "0", nil, "stuck lock-never-expires",
		},
		"a caller that was told done does not retry": {
			locked, "sent lock killed fails B retry refused done", "0", nil, "not-done busy-taken-for-done",
		},
		"a hang-up may leave nothing": {locked, "sent lock hangs fails unlock", "0", nil, "ok"},
		"but not a half":              {paying, "sent lock read pay hangs fails unlock", "0", nil, "not-recorded hang-up"},
		"recorded, but not paid": {
			paying, "sent lock read write commit killed fails ended B retry lock read unlock done", "100", nil,
			"not-paid holder-killed recorded-without-payment",
		},
		"two deposits": {work, "sent read held B sent" + work + "done A write commit done", "200", repeatable, "ok"},
		"a lost update": {
			work, "sent read held B sent" + work + "done A write commit done", "100", repeatable, "wrong-state no-lock",
		},
		"a deposit with an unknown result": {work, "sent" + work + "killed fails", "100", repeatable, "ok"},
		"either buyer may win":             {work, "sent held B other" + work + "done A read fails", "bob", lastSeat, "ok"},
		"but not both": {
			work, "sent read held B other" + work + "done A write commit done", "100", lastSeat, "both-succeeded no-lock",
		},
		"a token for one use": {
			work, "sent read held B sent" + work + "done A write commit done", "100", refusesRepeats, "both-succeeded no-lock",
		},
		"a worker may still resume": {locked, "sent done lock killed", "0", asynchronous, "inconclusive"},
	} {
		p := profileOf(test.steps)
		if test.change != nil {
			test.change(p)
		}
		v := p.Judge(parse(test.script, test.state))
		got, causes := cmp.Or(strings.TrimSuffix(v.Harm, checksum(test.state)), string(v.Result)), v.Causes
		if causes == nil {
			causes = v.Bugs
		}
		for _, c := range causes {
			got += " " + c.Name
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

// Accepting a second receipt must not accept a second credit.
func TestJudge_NamesTellStatesApart(t *testing.T) {
	const script = "sent read held B sent" + work + "done A write commit done"
	p := profileOf(work)
	if a, b := p.Judge(parse(script, "100 receipt")), p.Judge(parse(script, "200 receipt")); a.Harm == b.Harm {
		t.Errorf("both states have the harm %s", a.Harm)
	}
}

func TestJudge_Doubt(t *testing.T) {
	p := profileOf(work)
	for _, test := range []struct {
		state      string
		unfinished bool
		want       string
	}{{"100", false, "inconclusive"}, {"200", false, "failed"}, {"", true, "inconclusive"}} {
		run := parse("sent held"+work+"done", test.state)
		run.Doubt, run.Unfinished = "the second request did not arrive", test.unfinished
		if v := p.Judge(run); string(v.Result) != test.want {
			t.Errorf("%+v: got %+v", test, v)
		}
	}
}

func TestArrived(t *testing.T) {
	p := profileOf("limit" + locked)
	for steps, want := range map[string]bool{"": false, "read limit": false, "limit refused": true, "limit read": true} {
		if got := p.Arrived(parse("sent limit lock held B sent "+steps+" fails", ""), 1); got != want {
			t.Errorf("%q: got %v, want %v", steps, got, want)
		}
	}
}

func TestFindLocks(t *testing.T) {
	for steps, want := range map[string]int{
		locked:                            1,
		"lock expires" + work + "refused": 1, // the release comes too late
		"limit" + work:                    0,
		"lock" + work:                     0, // a marker
		work + "lock unlock":              0, // it guards nothing
	} {
		if got := profileOf(steps).Locks; len(got) != want {
			t.Errorf("%q: got %+v, want %d locks", steps, got, want)
		}
	}
}

func TestDifference(t *testing.T) {
	long := strings.Repeat("a\n", 300)
	for _, test := range []struct {
		state  string
		serial []Serial
		want   string
	}{
		{"200", []Serial{{State: "100"}}, "the state is 200, but 100 after a serial run"},
		{"", []Serial{{State: "alice"}, {State: "bob"}}, "the state is empty, but 'alice' or 'bob' after a serial run"},
		{"a\nb", []Serial{{State: "a"}}, "the state is 'a; b', but 'a' after a serial run"},
		{long + "b", []Serial{{State: long}}, "line 301 of the state is 'b', but empty after a serial run"},
	} {
		if got := difference(test.state, test.serial); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
