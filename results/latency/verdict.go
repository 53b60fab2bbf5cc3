package latency

// Verdict classifies whether the numbers of a round can be trusted.
type Verdict string

// The verdicts. See analysis.Classify.
const (
	Valid     Verdict = "valid"
	Saturated Verdict = "saturated" // the system did not keep up
	Failing   Verdict = "failing"   // over 1 % of the operations failed, or lacked an acknowledgment
	Invalid   Verdict = "invalid"   // the driver or a proxy was at fault
)

// A Reason is an observation that keeps a round from being Valid. Its numbers are in the Round.
type Reason string

// The reasons for Invalid.
const (
	ReasonProxy        Reason = "proxy"         // see Round.ProxyFault
	ReasonOverflow     Reason = "overflow"      // samples were outside the histograms' range
	ReasonDriverStalls Reason = "driver-stalls" // most operations were excluded
	ReasonDriverLate   Reason = "driver-late"   // operations did not start although workers were idle
)

// The reasons for Saturated.
const (
	ReasonPoolTooSmall   Reason = "pool-too-small" // even if every operation were as fast as the fastest
	ReasonBacklog        Reason = "backlog"        // operations ended more slowly than they arrived
	ReasonTimeouts       Reason = "timeouts"
	ReasonWorkers        Reason = "workers" // operations waited for one of too few workers
	ReasonRedisCPU       Reason = "redis-cpu"
	ReasonPoolWait       Reason = "pool-wait"        // the median operation waited for a connection to the lock
	ReasonLedgerPoolWait Reason = "ledger-pool-wait" // or for one to the ledger
)

// The reasons for Failing.
const (
	ReasonErrors       Reason = "errors" // other than timeouts
	ReasonUnreplicated Reason = "unreplicated"
)

// Bottleneck is the resource that kept a path from sustaining a rate, or from meeting an SLO at that rate.
type Bottleneck string

// The bottlenecks.
const (
	BottleneckPool         Bottleneck = "connection pool"
	BottleneckBlocked      Bottleneck = "blocked connection" // WAIT holds up all callers that share it
	BottleneckLockCPU      Bottleneck = "lock server CPU"
	BottleneckLock         Bottleneck = "lock server" // acquires queue there, but its CPU is not known to be saturated
	BottleneckReplica      Bottleneck = "replica"
	BottleneckLedger       Bottleneck = "ledger"
	BottleneckKey          Bottleneck = "hot key"
	BottleneckFailover     Bottleneck = "failover"
	BottleneckErrors       Bottleneck = "errors"
	BottleneckLatency      Bottleneck = "latency"       // nothing is known to be saturated
	BottleneckStalls       Bottleneck = "stalls"        // most operations were far within the limit
	BottleneckServerStalls Bottleneck = "server stalls" // see ServerStalls
	BottleneckMachine      Bottleneck = "machine"       // the CPUs that all servers share when lockcost starts them
	BottleneckBudget       Bottleneck = "budget"        // a pool whose size lockcost chose
	BottleneckDriver       Bottleneck = "driver"        // its CPU or its workers
	BottleneckNoise        Bottleneck = "noise"         // the machine was disturbed
)

// Local reports whether the bottleneck is lockcost or its machine, so that the servers' own limit is unknown.
func (b Bottleneck) Local() bool {
	return b == BottleneckDriver || b == BottleneckNoise || b == BottleneckMachine || b == BottleneckBudget
}
