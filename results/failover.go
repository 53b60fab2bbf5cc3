package results

import (
	"strings"
	"time"
)

// FailoverSchema is the schema of failover.json.
const FailoverSchema = "lockcost/failover/v2"

// Failover is the record of fault injection trials. analysis.SummarizeFailover derives the
// totals, proportions and timings from the raw trials.
type Failover struct {
	Schema      string       `json:"schema"`
	StartedAt   time.Time    `json:"started_at"`
	EndedAt     time.Time    `json:"ended_at"`
	Interrupted bool         `json:"interrupted"`
	Arguments   []string     `json:"arguments,omitempty"` // see Capacity
	Environment Environment  `json:"environment"`
	Plan        FailoverPlan `json:"plan"`
	Scenarios   []Scenario   `json:"scenarios"`
	Windows     []Window     `json:"windows,omitempty"`
	// Coverage has every fault class for every path of the plan, by path label.
	Coverage map[string]map[FaultClass]Coverage `json:"coverage,omitempty"`
}

// FailoverPlan is the configuration of the trials.
type FailoverPlan struct {
	Trials        int     `json:"trials"`     // for each scenario and path
	RatePerS      float64 `json:"rate_per_s"` // acquisitions per second, in timed scenarios
	TTLNS         int64   `json:"ttl_ns"`     // lock TTL, unless a scenario overrides it
	OpTimeoutNS   int64   `json:"op_timeout_ns"`
	WaitReplicas  int     `json:"wait_replicas"`
	WaitTimeoutNS int64   `json:"wait_timeout_ns"`
	Sentinels     int     `json:"sentinels"`
	Cluster       bool    `json:"cluster,omitempty"` // Redis Cluster instead of Sentinel
	Seed          uint64  `json:"seed"`              // shuffles the trials
	Env           string  `json:"env"`               // process or container
	Quick         bool    `json:"quick"`

	Scenarios []string `json:"scenarios"` // names, with a variant as name:variant
	Paths     []string `json:"paths"`     // labels
	// NotRun lists paths of `--paths all` that could not be run, each with the
	// reason.
	NotRun        []string `json:"not_run,omitempty"`
	DownAfterNS   []int64  `json:"down_after_ns,omitempty"`  // the values for crash-steady; empty if no path uses Sentinel
	ReplicaRTTsNS []int64  `json:"replica_rtt_ns,omitempty"` // the values for crash-steady
	// as requested; 0 if it is computed from down-after, see Scenario.HoldNS
	HoldNS   int64 `json:"hold_ns"`
	Parallel int   `json:"parallel"` // concurrent untimed trials
	Windows  bool  `json:"windows"`  // the replication window was requested too

	HoldsNS []int64 `json:"holds_ns,omitempty"` // the values for crash-steady, if there are several
	Untimed bool    `json:"untimed,omitempty"`  // no scenario was timed
}

// Scenario holds all trials of one scenario variant, path and configuration.
// Aggregates exclude inconclusive trials.
type Scenario struct {
	Scenario string `json:"scenario"`
	// what differs from the plain scenario, such as min-replicas
	Variant             string            `json:"variant,omitempty"`
	Class               FaultClass        `json:"class"`
	Core                bool              `json:"core"`    // see Coverage
	Summary             string            `json:"summary"` // one-line description
	Path                string            `json:"path"`
	Options             map[string]string `json:"options"`
	Kind                Kind              `json:"kind"`              // of the path
	Service             string            `json:"service,omitempty"` // lock service; "" without a lock
	Nodes               int               `json:"nodes,omitempty"`   // servers of that service, without Sentinels
	TTLNS               int64             `json:"ttl_ns"`            // of the locks, or of the sessions that hold them
	Replicas            int               `json:"replicas"`
	DownAfterNS         int64             `json:"down_after_ns"`
	ReplicaRTTNS        int64             `json:"replica_rtt_ns"`
	RatePerS            float64           `json:"rate_per_s"`             // acquires of both clients together
	HoldNS              int64             `json:"hold_ns"`                // by the first client
	SecondClientDelayNS int64             `json:"second_client_delay_ns"` // between the two requests for an order
	Timed               bool              `json:"timed"`                  // trials ran one at a time
	Trials              int               `json:"trials"`                 // including inconclusive ones
	Inconclusive        int               `json:"inconclusive"`

	// Cluster means that all locks were on one shard of a Redis Cluster. Nodes and Replicas
	// are those of that shard, and DownAfterNS is the cluster-node-timeout.
	Cluster bool `json:"cluster,omitempty"`

	DoubleGrants     int64 `json:"double_grants"`
	DuplicateCharges int64 `json:"duplicate_charges"`
	LostCharges      int64 `json:"lost_charges"`
	RepeatedTokens   int64 `json:"repeated_tokens"`
	FalseRejections  int64 `json:"false_rejections"`
	OrphanedLocks    int64 `json:"orphaned_locks"`
	LostGrants       int64 `json:"lost_grants"`
	OutlivedLeases   int64 `json:"outlived_leases"`
	DuplicateCalls   int64 `json:"duplicate_calls"`

	Granted        int64            `json:"granted"`
	Held           int64            `json:"held"`
	Unreplicated   int64            `json:"unreplicated"`
	Expired        int64            `json:"expired"`
	FalseFailovers int64            `json:"false_failovers"` // began before the fault
	Errors         map[string]int64 `json:"errors"`          // failed steps, by kind

	// Proportions is the fraction of trials in which each event occurred, among those that
	// checked for it.
	Proportions map[Event]Proportion `json:"proportions"`
	// Times are medians over the trials that measured them.
	Times map[Timing]Median `json:"times"`
	// Phases holds the latency of granted acquires. During lasts from the fault to the next
	// grant, or until the fault ends if grants continue. Phases without grants are absent.
	Phases   map[Phase]Span `json:"phases"`
	Timeline []Bucket       `json:"timeline,omitempty"` // timed scenarios only
	Runs     []Trial        `json:"runs"`
}

// Event is an anomaly or side effect that a trial counts.
type Event string

const (
	DoubleGrant     Event = "double_grants"     // a lock was granted during another holder's lease
	DuplicateCharge Event = "duplicate_charges" // an order was charged more than once
	LostCharge      Event = "lost_charges"      // an acknowledged charge is missing from the ledger
	RepeatedToken   Event = "repeated_tokens"   // a fencing token was issued twice
	FalseRejection  Event = "false_rejections"  // the ledger rejected the current holder
	OrphanedLock    Event = "orphaned_locks"    // a lock remains on the primary without a holder
	LostGrant       Event = "lost_grants"       // a held lock is missing on the promoted replica
	OutlivedLease   Event = "outlived_leases"   // a holder still worked after its lock expired and was regranted
	// DuplicateCall counts the orders for which two holders read "unpaid" and passed
	// their last check of the lease. Both would have called a payment provider,
	// whatever the ledger then did with their writes.
	DuplicateCall Event = "duplicate_calls"
)

// Events lists the events in the order of the tables.
var Events = []Event{
	DoubleGrant, DuplicateCharge, DuplicateCall, LostCharge, RepeatedToken, FalseRejection,
	OrphanedLock, LostGrant, OutlivedLease,
}

// Title returns the event's display name, such as "duplicate charges".
func (e Event) Title() string { return strings.ReplaceAll(string(e), "_", " ") }

// Proportion is a fraction of trials with its 95 % Clopper-Pearson interval.
type Proportion struct {
	Trials int     `json:"trials"` // trials in which the event happened
	Total  int     `json:"total"`
	Low    float64 `json:"low_ratio"`
	High   float64 `json:"high_ratio"`
}

// Timing names a duration in a trial, measured from the fault unless noted otherwise.
type Timing string

// The timings, in their usual order.
const (
	Detected       Timing = "detected"    // a quorum sees the primary as down (+odown, FAIL)
	Elected        Timing = "elected"     // one Sentinel leads the failover (+elected-leader)
	Promoted       Timing = "promoted"    // there is a new primary or leader (+promoted-slave)
	FirstWrite     Timing = "first_write" // it accepts a write
	Announced      Timing = "announced"   // clients can learn of it (+switch-master, slot map)
	FirstGrant     Timing = "first_grant" // the first client gets a lock again
	FirstGrantA    Timing = "first_grant_first_client"
	FirstGrantB    Timing = "first_grant_second_client"
	Outage         Timing = "outage"          // longest time without a grant
	FirstRejection Timing = "first_rejection" // first acquire rejected for lack of replicas
	Rejoined       Timing = "rejoined"        // from a server's restart until it is back in service
	Demoted        Timing = "demoted"         // from resuming the old primary until it rejects writes
	OrphanedFor    Timing = "orphaned_for"    // longest time a lock had no holder before expiring
	// LockLost is when the service dropped the lock of a paused or partitioned holder, and
	// LossDetected when that holder's context was canceled, if it was. Both are medians over
	// its locks.
	LockLost     Timing = "lock_lost"
	LossDetected Timing = "loss_detected"
)

// Timings lists the timings in their usual order.
var Timings = []Timing{Detected, Elected, Promoted, FirstWrite, Announced, FirstGrant, FirstGrantA, FirstGrantB, Outage,
	FirstRejection, Rejoined, Demoted, OrphanedFor, LockLost, LossDetected}

// Phase is a part of a trial: before, during or after the fault.
type Phase string

const (
	Before Phase = "before"
	During Phase = "during"
	After  Phase = "after"
)

// Phases lists the phases in the order of time.
var Phases = []Phase{Before, During, After}

// Bucket is 100 ms of a scenario's timeline, summed over its trials.
type Bucket struct {
	AtNS    int64 `json:"at_ns"`  // its start, relative to the fault; negative before it
	Trials  int   `json:"trials"` // number of trials that were running
	Granted int64 `json:"granted"`
	Held    int64 `json:"held"`
	// Failed counts unreplicated locks, errors and timeouts, at the time they
	// returned.
	Failed int64  `json:"failed"`
	Lost   int64  `json:"lost,omitempty"` // grants whose lock was lost later; only in drills
	P50NS  *int64 `json:"p50_ns"`         // latency of granted acquisitions; nil with too few samples
	P99NS  *int64 `json:"p99_ns"`
}

// Trial holds the measurements of one trial.
type Trial struct {
	Index        int       `json:"index"`
	StartedAt    time.Time `json:"started_at"`
	Inconclusive string    `json:"inconclusive,omitempty"` // the reason; "" if conclusive
	// Reason is the servers' explanation for an unexpected outcome, such as a failed
	// promotion.
	Reason string `json:"reason,omitempty"`
	// Events counts the occurrences of each event. If an event cannot happen in this
	// trial, or was not checked, it is absent, not 0.
	Events         map[Event]int64  `json:"events"`
	Granted        int64            `json:"granted"`
	Held           int64            `json:"held"`
	Unreplicated   int64            `json:"unreplicated"`
	Expired        int64            `json:"expired"`
	FalseFailovers int64            `json:"false_failovers"`
	Errors         map[string]int64 `json:"errors"`
	Times          map[Timing]int64 `json:"times"` // nanoseconds
	// OutageOpen means that the trial ended during the outage, so Outage is a lower bound.
	OutageOpen bool             `json:"outage_open,omitempty"`
	Metrics    map[string]int64 `json:"metrics,omitempty"` // scenario-specific; durations end in _ns
	History    string           `json:"history,omitempty"` // see HistoryName

	// Retries lists why earlier attempts at this trial were inconclusive.
	Retries []string `json:"retries,omitempty"`
	// HeldAtFault is how many locks were held when the fault was injected.
	HeldAtFault int64 `json:"held_at_fault"`
	// Intervened means that the scenario restored a replica after the failover, as
	// an operator would. Outage then depends on when it did so.
	Intervened bool `json:"intervened,omitempty"`
	// Liveness is nil if the trial ended early.
	Liveness *Liveness `json:"liveness,omitempty"`
}

// Window is the replication window: how long a granted lock is missing on the
// replica. It is measured from the reply until the key is visible there.
type Window struct {
	RatePerS     float64 `json:"rate_per_s"`     // granted acquisitions, each for a different order
	ReplicaRTTNS int64   `json:"replica_rtt_ns"` // as requested
	Path         string  `json:"path"`           // with its options, as PathLabel returns it
	Visible      Span    `json:"visible"`        // 0 for a key that was visible before the reply
	Early        int64   `json:"early"`          // how many keys were visible before the reply
	Unseen       int64   `json:"unseen"`         // keys that never reached the replica; not in Visible
	// PredictedLoss is the probability that a crash loses a lock: 1 − exp(−rate × mean), for
	// Poisson arrivals. Measured is the proportion of plain crash-steady trials under the same
	// conditions that lost one; nil without such trials.
	PredictedLoss float64     `json:"predicted_loss_ratio"`
	Measured      *Proportion `json:"measured_loss,omitempty"`
}
