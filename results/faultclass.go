package results

// FaultClass is a kind of fault. Every scenario belongs to one.
type FaultClass string

const (
	ClassCrash           FaultClass = "crash"            // one lock server dies, with whatever it had not replicated
	ClassDoubleCrash     FaultClass = "double_crash"     // two or more lock servers die
	ClassPartition       FaultClass = "partition"        // a lock server or a holder is alive but unreachable
	ClassPlannedFailover FaultClass = "planned_failover" // an operator replaces the primary or leader
	ClassRestart         FaultClass = "restart"          // a lock server restarts with only what it had on disk
	ClassEviction        FaultClass = "eviction"         // Redis evicts held locks under maxmemory
	ClassPausedHolder    FaultClass = "paused_holder"    // the holder's process stops for longer than its lease
	ClassDelayedWrite    FaultClass = "delayed_write"    // the holder's write reaches the ledger after its lease
)

// FaultClasses lists the classes in the order of the tables.
var FaultClasses = []FaultClass{
	ClassCrash, ClassDoubleCrash, ClassPartition, ClassPlannedFailover,
	ClassRestart, ClassEviction, ClassPausedHolder, ClassDelayedWrite,
}

// Title is the class's name in tables.
func (c FaultClass) Title() string {
	return map[FaultClass]string{
		ClassCrash:           "crash with replication lag",
		ClassDoubleCrash:     "several servers crash",
		ClassPartition:       "network partition",
		ClassPlannedFailover: "planned failover",
		ClassRestart:         "restart, memory lost",
		ClassEviction:        "lock evicted",
		ClassPausedHolder:    "paused holder",
		ClassDelayedWrite:    "delayed write",
	}[c]
}

// Coverage lists the scenarios that test a path against a fault class. It depends on
// the path's lock service only, and not on which scenarios were run.
//
// The class is tested if Scenarios is not empty and each of them has a conclusive
// trial. So the zero value means "not tested".
type Coverage struct {
	// Scenarios are the core scenarios of the class, as Scenario.ID returns them.
	Scenarios []string `json:"scenarios,omitempty"`
	// NotApplicable is why such a fault cannot happen to the path; "" if it can.
	NotApplicable string `json:"not_applicable,omitempty"`
}
