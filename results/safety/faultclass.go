package safety

// FaultClass is a kind of fault that can cause anomalies. It is a row of the safety matrix, the table that
// shows what each fault does to each path.
type FaultClass string

// The fault classes, in the order of the tables. For a lock service that uses a quorum, "primary" means the
// leader, or any one node if there is no leader. A new class needs a declaration here, and a scenario in
// bench/safety/failover that names it.
var (
	// The primary dies, and loses what it had not replicated.
	ClassCrash = declareFault("primary_crash", fault{
		target: TargetReplication, title: "primary crashes", noun: "a crash with replication lag",
		sentence: "The Redis primary crashes while its replica lags",
	})
	// The primary runs, but cannot reach the other servers.
	ClassIsolation = declareFault("primary_isolated", fault{
		target: TargetReplication, title: "primary isolated", noun: "a network partition",
		sentence: "A network partition isolates the primary and one client",
	})
	// An operator replaces the primary.
	ClassPlannedFailover = declareFault("planned_failover", fault{
		target: TargetReplication, title: "planned failover", noun: "a planned failover",
		sentence: "An operator runs SENTINEL FAILOVER",
	})
	// Two or more lock servers die.
	ClassDoubleCrash = declareFault("double_crash", fault{
		target: TargetReplication, title: "several servers crash", noun: "a crash of two servers",
		sentence: "The primary and a replica crash",
	})
	// Lock servers restart with only what they had on disk.
	ClassRestart = declareFault("restart", fault{
		target: TargetLockServer, title: "lock service restarts", noun: "a restart of Redis",
		sentence: "Redis restarts without its data",
	})
	// Redis evicts held locks under maxmemory.
	ClassEviction = declareFault("eviction", fault{
		target: TargetLockServer, title: "lock evicted", noun: "an eviction",
		sentence: "Redis runs out of memory and evicts locks",
	})
	// The holder cannot reach the lock service.
	ClassHolderCutOff = declareFault("holder_cut_off", fault{
		target: TargetHolder, title: "holder cut off", noun: "a client's lost connection to Redis",
		sentence: "A client that holds a lock cannot reach Redis until the lock has expired",
	})
	// The job, or its write, takes longer than the lease.
	ClassSlowHolder = declareFault("slow_holder", fault{
		target: TargetHolder, title: "slow holder", noun: "a pause beyond the TTL",
		sentence: "A client pauses for longer than the lock's TTL",
	})
	// The holder dies between the payment and the commit.
	ClassHolderDies = declareFault("holder_dies", fault{
		target: TargetHolder, title: "holder dies", noun: "the death of a client",
		sentence: "A client dies just before its commit",
	})
	// The customer has paid, but the holder gets an error.
	ClassReplyLost = declareFault("reply_lost", fault{
		target: TargetHolder, title: "payment reply lost", noun: "a lost reply",
		sentence: "The reply of the payment provider is lost",
	})
	// The ledger fails over to an asynchronous replica that lags.
	ClassLedgerFailover = declareFault("ledger_failover", fault{
		target: TargetLedger, title: "ledger fails over", noun: "a database failover",
		sentence: "The database fails over to a replica that lags",
	})
)

// FaultTarget is the part of the system that a fault hits. It decides to which paths the fault can happen.
type FaultTarget int

// The targets of faults.
const (
	TargetReplication FaultTarget = iota + 1 // a lock service that has more than one server
	TargetLockServer                         // a lock service with any number of servers
	TargetHolder                             // the client that holds the lock
	TargetLedger
)

// fault holds the properties of a fault class. The methods of FaultClass describe the fields.
type fault struct {
	target                FaultTarget
	title, noun, sentence string
}

// FaultClasses lists the classes in the order of the tables.
var FaultClasses []FaultClass

var faults = map[FaultClass]fault{}

// declareFault registers a fault class and returns it. It is called only while the package is initialized.
func declareFault(class FaultClass, f fault) FaultClass {
	FaultClasses = append(FaultClasses, class)
	faults[class] = f
	return class
}

// Title is the class's name in tables.
func (c FaultClass) Title() string { return faults[c].title }

// Noun names the fault within a sentence, such as "a planned failover".
func (c FaultClass) Noun() string { return faults[c].noun }

// Sentence describes the fault in a sentence, in terms of a service that keeps its locks in Redis. The sentence
// has no full stop.
func (c FaultClass) Sentence() string { return faults[c].sentence }

// Target is the part of the system that the fault hits.
func (c FaultClass) Target() FaultTarget { return faults[c].target }

// HitsLockService reports whether the fault happens to the servers that keep the locks.
func (c FaultClass) HitsLockService() bool {
	return c.Target() == TargetReplication || c.Target() == TargetLockServer
}

// Coverage lists the scenarios that test a path against a fault class. It depends on
// the path and the topology, and not on which scenarios were run.
//
// The class is tested if Scenarios is not empty and each of them has a conclusive
// trial. So the zero value means "not tested".
type Coverage struct {
	// Scenarios lists the core scenarios of the class, which are those that must be run for the class to count as
	// tested. They are named as by Scenario.ID.
	Scenarios []string `json:"scenarios,omitempty"`
	// NotApplicable is why such a fault cannot happen to the path; "" if it can.
	NotApplicable string `json:"not_applicable,omitempty"`
}
