package resultstest

import (
	"maps"
	"time"

	"lockcost/results"
)

// Events is how often each event happened in a trial.
type Events = map[results.Event]int64

// Failover returns a record in which a path was tested against every fault class. Each class has one core
// scenario, named after it, with one trial. The trial of ClassSlowHolder has the given events, and the others have
// none.
func Failover(path string, events Events) *results.Failover {
	coverage := map[results.FaultClass]results.Coverage{}
	f := &results.Failover{Coverage: map[string]map[results.FaultClass]results.Coverage{path: coverage}}
	for _, class := range results.FaultClasses {
		trial := results.Trial{Events: Events{results.RecordedTwice: 0, results.ChargedTwice: 0}}
		if class == results.ClassSlowHolder {
			maps.Copy(trial.Events, events)
		}
		coverage[class] = results.Coverage{Scenarios: []string{string(class)}}
		f.Scenarios = append(f.Scenarios, results.Scenario{
			Scenario: string(class), Class: class, Path: path, Runs: []results.Trial{trial},
		})
	}
	return f
}

// Crash returns one timed trial of crash-steady with setnx, at 500 jobs a second and
// with an outage of 2 s.
func Crash(hold time.Duration, held, orphaned int64) results.Scenario {
	return results.Scenario{
		Scenario: "crash-steady", Class: results.ClassCrash, Path: "setnx", Timed: true,
		Replicas: 1, DownAfterNS: 5e8, TTLNS: 30e9, RatePerS: 500, HoldNS: int64(hold),
		Runs: []results.Trial{{
			HeldAtFault: held,
			Events:      Events{results.RecordedTwice: 0, results.OrphanedLock: orphaned},
			Times:       map[results.Timing]int64{results.Outage: 2e9},
		}},
	}
}
