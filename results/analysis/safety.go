package analysis

import (
	"cmp"
	"slices"

	"lockcost/results"
)

// Anomaly is a violation of safety that a trial can show.
type Anomaly string

// The anomalies, from the mildest to the worst.
const (
	NoAnomaly       Anomaly = ""
	TwoHolders      Anomaly = "two_holders"      // two critical sections for one order overlapped
	DuplicateCall   Anomaly = "duplicate_call"   // two clients reached the call to a payment provider
	LostCharge      Anomaly = "lost_charge"      // the ledger lacks a charge that it acknowledged
	DuplicateCharge Anomaly = "duplicate_charge" // the ledger has two charges for one order
)

// Anomalies lists the anomalies from the mildest to the worst.
var Anomalies = []Anomaly{NoAnomaly, TwoHolders, DuplicateCall, LostCharge, DuplicateCharge}

var anomalyOf = map[results.Event]Anomaly{
	results.DoubleGrant:     TwoHolders,
	results.OutlivedLease:   TwoHolders,
	results.DuplicateCall:   DuplicateCall,
	results.LostCharge:      LostCharge,
	results.DuplicateCharge: DuplicateCharge,
}

// AtLeast reports whether a is as bad as b, or worse.
func (a Anomaly) AtLeast(b Anomaly) bool {
	return slices.Index(Anomalies, a) >= slices.Index(Anomalies, b)
}

// CorruptsLedger reports whether the anomaly leaves wrong rows in the ledger.
func (a Anomaly) CorruptsLedger() bool { return a.AtLeast(LostCharge) }

// SafetyCell is the result of one path in one fault class. The zero value means
// "not tested".
type SafetyCell struct {
	Worst Anomaly `json:"worst,omitempty"`
	// Tested means that every core scenario of the class has a conclusive trial.
	// Otherwise something worse than Worst may have been missed.
	Tested        bool   `json:"tested"`
	NotApplicable string `json:"not_applicable,omitempty"` // why the fault cannot happen to the path
}

// Safety is one row of the safety matrix.
//
// It has no share of failed trials: the scenarios are scripted, so such a share
// would describe the catalog of scenarios rather than the path.
type Safety struct {
	Path  string                            `json:"path"` // with its options
	Cells map[results.FaultClass]SafetyCell `json:"classes"`

	Trials           int   `json:"trials"`            // conclusive ones
	DuplicateCharges int64 `json:"duplicate_charges"` // orders, in all trials together
	DuplicateCalls   int64 `json:"duplicate_calls"`   // likewise
	// Unattributed counts the inconclusive trials that left the ledger wrong. Their fault
	// may not have been the scripted one, so they are in no cell.
	Unattributed int `json:"unattributed_trials,omitempty"`
}

// Untested returns the classes that apply to the path but were not fully tested.
func (s Safety) Untested() []results.FaultClass {
	return s.Classes(func(c SafetyCell) bool { return !c.Tested && c.NotApplicable == "" })
}

// Corrupted returns the classes in which the ledger ended up wrong.
func (s Safety) Corrupted() []results.FaultClass {
	return s.Classes(func(c SafetyCell) bool { return c.Worst.CorruptsLedger() })
}

// Classes returns the classes whose cell matches, in the order of the tables.
func (s Safety) Classes(match func(SafetyCell) bool) (classes []results.FaultClass) {
	for _, class := range results.FaultClasses {
		if match(s.Cells[class]) {
			classes = append(classes, class)
		}
	}
	return classes
}

// ProtectsLedger reports whether every class that applies was tested, and no
// trial left the ledger wrong.
func (s Safety) ProtectsLedger() bool {
	return s.Trials > 0 && len(s.Untested()) == 0 && len(s.Corrupted()) == 0 && s.Unattributed == 0
}

// SafetyMatrix returns a row for each path with trials, ordered by kind. An anomaly
// in any scenario counts, but only the core scenarios, which are the same for all
// paths of a lock service, can clear a class.
func SafetyMatrix(records ...*results.Failover) []Safety {
	var matrix []Safety
	for _, s := range scenariosByKind(records) {
		path := s.PathLabel()
		if !slices.ContainsFunc(matrix, func(row Safety) bool { return row.Path == path }) {
			matrix = append(matrix, SafetyOf(path, records...))
		}
	}
	return matrix
}

// SafetyOf returns the row of one path, given with its options.
func SafetyOf(path string, records ...*results.Failover) Safety {
	row := Safety{Path: path, Cells: map[results.FaultClass]SafetyCell{}}
	worst := map[results.FaultClass]Anomaly{}
	conclusive := map[string]bool{} // by scenario ID
	for _, s := range scenariosByKind(records) {
		if s.PathLabel() != path {
			continue
		}
		for _, trial := range s.Runs {
			if trial.Inconclusive != "" {
				if trial.CorruptedLedger() {
					row.Unattributed++
				}
				continue
			}
			for event, n := range trial.Events {
				if n > 0 && anomalyOf[event].AtLeast(worst[s.Class]) {
					worst[s.Class] = anomalyOf[event]
				}
			}
			// A timed trial can count for its times although a lost lock could not show.
			if _, checked := trial.Events[results.DuplicateCharge]; checked {
				conclusive[s.ID()] = true
				row.Trials++
			}
			row.DuplicateCharges += trial.Events[results.DuplicateCharge]
			row.DuplicateCalls += trial.Events[results.DuplicateCall]
		}
	}
	for _, class := range results.FaultClasses {
		cell := SafetyCell{Worst: worst[class]}
		var core []string
		for _, f := range records {
			coverage := f.Coverage[path][class]
			core = append(core, coverage.Scenarios...)
			cell.NotApplicable = cmp.Or(cell.NotApplicable, coverage.NotApplicable)
		}
		if len(core) > 0 {
			cell.NotApplicable = ""
			cell.Tested = !slices.ContainsFunc(core, func(id string) bool { return !conclusive[id] })
		}
		row.Cells[class] = cell
	}
	return row
}

// scenariosByKind returns the scenarios that have trials, ordered by their path's kind.
func scenariosByKind(records []*results.Failover) []*results.Scenario {
	var all []*results.Scenario
	for _, f := range records {
		for i := range f.Scenarios {
			if len(f.Scenarios[i].Runs) > 0 {
				all = append(all, &f.Scenarios[i])
			}
		}
	}
	slices.SortStableFunc(all, func(a, b *results.Scenario) int { return cmp.Compare(a.Kind.Rank(), b.Kind.Rank()) })
	return all
}
