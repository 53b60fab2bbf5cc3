package results

// FaultClass is one cause of anomalies, and a column of the safety matrix.
type FaultClass string

// The fault classes. In a quorum, the primary is the leader or any one node.
const (
	ClassCrash           FaultClass = "primary_crash"    // the primary dies, losing what it had not replicated
	ClassIsolation       FaultClass = "primary_isolated" // the primary runs, but cannot reach the other servers
	ClassPlannedFailover FaultClass = "planned_failover" // an operator replaces the primary
	ClassDoubleCrash     FaultClass = "double_crash"     // two or more lock servers die
	ClassRestart         FaultClass = "restart"          // lock servers restart with only what they had on disk
	ClassEviction        FaultClass = "eviction"         // Redis evicts held locks under maxmemory
	ClassHolderCutOff    FaultClass = "holder_cut_off"   // the holder cannot reach the lock service
	ClassSlowHolder      FaultClass = "slow_holder"      // the job, or its write, takes longer than the lease
	ClassHolderDies      FaultClass = "holder_dies"      // the holder dies between the payment and the commit
	ClassReplyLost       FaultClass = "reply_lost"       // the customer has paid, but the holder gets an error
	ClassLedgerFailover  FaultClass = "ledger_failover"  // the ledger fails over to a replica that lags
)

// FaultClasses lists the classes in the order of the tables.
var FaultClasses = []FaultClass{
	ClassCrash, ClassIsolation, ClassPlannedFailover, ClassDoubleCrash, ClassRestart, ClassEviction,
	ClassHolderCutOff, ClassSlowHolder, ClassHolderDies, ClassReplyLost, ClassLedgerFailover,
}

// Title is the class's name in tables.
func (c FaultClass) Title() string {
	return map[FaultClass]string{
		ClassCrash:           "primary crashes",
		ClassIsolation:       "primary isolated",
		ClassPlannedFailover: "planned failover",
		ClassDoubleCrash:     "several servers crash",
		ClassRestart:         "lock service restarts",
		ClassEviction:        "lock evicted",
		ClassHolderCutOff:    "holder cut off",
		ClassSlowHolder:      "slow holder",
		ClassHolderDies:      "holder dies",
		ClassReplyLost:       "payment reply lost",
		ClassLedgerFailover:  "ledger fails over",
	}[c]
}

// Coverage lists the scenarios that test a path against a fault class. It depends on
// the path and the topology, and not on which scenarios were run.
//
// The class is tested if Scenarios is not empty and each of them has a conclusive
// trial. So the zero value means "not tested".
type Coverage struct {
	// Scenarios are the core scenarios of the class, as Scenario.ID returns them.
	Scenarios []string `json:"scenarios,omitempty"`
	// NotApplicable is why such a fault cannot happen to the path; "" if it can.
	NotApplicable string `json:"not_applicable,omitempty"`
}
