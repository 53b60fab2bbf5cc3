package resultstest

import (
	"maps"
	"time"

	"lockcost/results/safety"
)

// Events is how often each event happened in a trial.
type Events = map[safety.Event]int64

// Failover returns a record in which a path was tested against every fault class. Each class has one core
// scenario, named after it, with one trial. The trial of ClassSlowHolder has the given events, and the others have
// none.
func Failover(path string, events Events) *safety.Failover {
	coverage := map[safety.FaultClass]safety.Coverage{}
	f := &safety.Failover{Coverage: map[string]map[safety.FaultClass]safety.Coverage{path: coverage}}
	for _, class := range safety.FaultClasses {
		trial := safety.Trial{Events: Events{safety.RecordedTwice: 0, safety.ChargedTwice: 0}}
		if class == safety.ClassSlowHolder {
			maps.Copy(trial.Events, events)
		}
		coverage[class] = safety.Coverage{Scenarios: []string{string(class)}}
		f.Scenarios = append(f.Scenarios, safety.Scenario{
			Scenario: string(class), Class: class, Path: path, Runs: []safety.Trial{trial},
		})
	}
	return f
}

// Crash returns one timed trial of crash-steady with setnx, at 500 jobs a second and
// with an outage of 2 s.
func Crash(hold time.Duration, held, orphaned int64) safety.Scenario {
	return safety.Scenario{
		Scenario: "crash-steady", Class: safety.ClassCrash, Path: "setnx",
		Runs: []safety.Trial{{
			HeldAtFault: held,
			Events:      Events{safety.RecordedTwice: 0, safety.OrphanedLock: orphaned},
			Times:       map[safety.Timing]int64{safety.Outage: 2e9},
		}},
		Settings: safety.Settings{
			Timed: true, Replicas: 1, DownAfterNS: 5e8, TTLNS: 30e9, RatePerS: 500, HoldNS: int64(hold),
		},
	}
}
