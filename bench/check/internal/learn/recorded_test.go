package learn

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// recording holds everything that a real service has sent in some trials, with no owners.
type recording struct {
	Watched trace.Run // a request, and the idle service after it
	Serial  [2]trace.Run
	Twice   trace.Run // two requests
}

// replay gives the steps of a run their owners, and keeps those that a trial logs.
func replay(p *verdict.Profile, recorded trace.Run) trace.Run {
	run := trace.Run{ID: recorded.ID}
	for _, e := range recorded.Log {
		if e.Index = len(run.Log); e.Kind == trace.Executed {
			e.Shape = e.Step.Shape(run.ID)
			e.Owner = p.Owner(run, e)
		}
		if !e.Background() || e.Modified() {
			run.Log = append(run.Log, e)
		}
	}
	return run
}

func TestOwner_RecordedServices(t *testing.T) {
	for name, want := range map[string]string{ // the first word of each step of a request
		"sidekiq": "SELECT UPDATE",
		"celery":  "INSERT LPUSH MULTI MULTI UPDATE",
		"bullmq":  "script script script SELECT UPDATE script",
		"polling": "INSERT SELECT UPDATE UPDATE",
	} {
		t.Run(name, func(t *testing.T) {
			content, err := os.ReadFile("testdata/" + name + ".json")
			if err != nil {
				t.Fatal(err)
			}
			var r recording
			if err := json.Unmarshal(content, &r); err != nil {
				t.Fatal(err)
			}
			p := new(verdict.Profile)
			watched := replay(p, r.Watched)
			finished := watched.Log.Where(trace.Event.Wrote).Last().At + time.Second
			from := watched.Log.Where(func(e trace.Event) bool { return e.At < finished }).Last().Index
			p.Idle = idleSteps(watched, from, watched.Log.Last().At)
			a, b := replay(p, r.Serial[0]), replay(p, r.Serial[1])
			a.Log, b.Log = workOf(a.Log), workOf(b.Log)
			p.Steps[0], p.Asynchronous = p.StepsOf(a, b), true

			var words []string
			for _, s := range p.Steps[0] {
				words = append(words, strings.Trim(strings.Fields(s.Event.Step.Operation)[0], ";"))
			}
			if got := strings.Join(words, " "); got != want {
				t.Errorf("got the steps %q, want %q", got, want)
			}
			for _, e := range replay(p, r.Watched).Log {
				if e.At > finished && e.Busy() {
					t.Errorf("the idle service seems busy with %s", e.Shape)
				}
			}
			onWallet := func(e trace.Event) bool { return slices.Contains(e.Step.Values, r.Twice.ID) || e.Wrote() }
			got, sent := replay(p, r.Twice).Log.Steps().Where(onWallet), r.Twice.Log.Where(onWallet)
			if len(got) != len(sent) || len(sent) < 2 {
				t.Errorf("%d of the %d statements for the wallet are steps, want all", len(got), len(sent))
			}
		})
	}
}
