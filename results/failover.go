package results

import (
	"slices"
	"strings"
	"time"
)

// FailoverSchema is the schema of failover.json.
const FailoverSchema = "lockcost/failover/v4"

// Failover is the record of fault injection trials. analysis.SummarizeFailover derives the
// totals and timings from the raw trials.
type Failover struct {
	Schema      string       `json:"schema"`
	StartedAt   time.Time    `json:"started_at"`
	EndedAt     time.Time    `json:"ended_at"`
	Interrupted bool         `json:"interrupted"`
	Arguments   []string     `json:"arguments,omitempty"` // see Capacity
	Environment Environment  `json:"environment"`
	Plan        FailoverPlan `json:"plan"`
	Scenarios   []Scenario   `json:"scenarios"`
	// Coverage has every fault class for every path of the plan, by path label.
	Coverage map[string]map[FaultClass]Coverage `json:"coverage,omitempty"`
}

// FailoverPlan is the configuration of the trials.
type FailoverPlan struct {
	Trials        int     `json:"trials"`     // for each scenario and path
	RatePerS      float64 `json:"rate_per_s"` // jobs per second, in timed scenarios
	TTLNS         int64   `json:"ttl_ns"`     // lock TTL, unless a scenario overrides it
	OpTimeoutNS   int64   `json:"op_timeout_ns"`
	WaitReplicas  int     `json:"wait_replicas"`
	WaitTimeoutNS int64   `json:"wait_timeout_ns"`
	Replicas      int     `json:"replicas"` // as requested; some scenarios need more
	Sentinels     int     `json:"sentinels"`
	Cluster       bool    `json:"cluster,omitempty"` // Redis Cluster instead of Sentinel
	Seed          uint64  `json:"seed"`              // shuffles the trials
	Env           string  `json:"env"`               // process or container
	Quick         bool    `json:"quick"`

	Scenarios []string `json:"scenarios"` // names, with a variant as name:variant
	Paths     []string `json:"paths"`     // labels
	// NotRun lists the paths and scenarios that the servers could not run, each with the reason.
	NotRun       []string `json:"not_run,omitempty"`
	DownAfterNS  int64    `json:"down_after_ns,omitempty"`  // 0 if no path uses a replicated Redis
	ReplicaRTTNS int64    `json:"replica_rtt_ns,omitempty"` // in crash-steady
	HoldNS       int64    `json:"hold_ns"`                  // as requested; 0 to outlast the failover
	Parallel     int      `json:"parallel"`                 // concurrent untimed trials
	Untimed      bool     `json:"untimed,omitempty"`        // no scenario was timed
	// Service is set if the trials ran the traffic of a service, on its network.
	Service *Service `json:"service,omitempty"`
}

// Scenario holds all trials of one scenario variant and path.
// Aggregates exclude inconclusive trials.
type Scenario struct {
	Scenario string `json:"scenario"`
	// what differs from the plain scenario, such as min-replicas
	Variant             string            `json:"variant,omitempty"`
	Class               FaultClass        `json:"class,omitempty"` // "" if it is outside the safety matrix
	Core                bool              `json:"core"`            // see Coverage
	Summary             string            `json:"summary"`         // one-line description
	Path                string            `json:"path"`
	Options             map[string]string `json:"options"`
	Kind                Kind              `json:"kind"`              // of the path
	Service             string            `json:"service,omitempty"` // lock service; "" without a lock
	Nodes               int               `json:"nodes,omitempty"`   // servers of that service, without Sentinels
	TTLNS               int64             `json:"ttl_ns"`            // of the locks, or of the sessions that hold them
	Replicas            int               `json:"replicas"`
	DownAfterNS         int64             `json:"down_after_ns"`
	ReplicaRTTNS        int64             `json:"replica_rtt_ns"`
	RatePerS            float64           `json:"rate_per_s"`             // jobs; both clients request each
	HoldNS              int64             `json:"hold_ns"`                // by the first client
	SecondClientDelayNS int64             `json:"second_client_delay_ns"` // between the two requests for an order
	Timed               bool              `json:"timed"`                  // trials ran one at a time
	Trials              int               `json:"trials"`                 // including inconclusive ones
	Inconclusive        int               `json:"inconclusive"`

	// Cluster means that all locks were on one shard of a Redis Cluster. Nodes and Replicas
	// are those of that shard, and DownAfterNS is the cluster-node-timeout.
	Cluster bool `json:"cluster,omitempty"`

	// The sums of the Events of all conclusive trials.
	ChargedTwice    int64 `json:"charged_twice"`
	RecordedTwice   int64 `json:"recorded_twice"`
	PaidNotRecorded int64 `json:"paid_not_recorded"`
	Stuck           int64 `json:"stuck"`
	DoubleGrants    int64 `json:"double_grants"`
	LostCharges     int64 `json:"lost_charges"`
	RepeatedTokens  int64 `json:"repeated_tokens"`
	FalseRejections int64 `json:"false_rejections"`
	OrphanedLocks   int64 `json:"orphaned_locks"`
	LostGrants      int64 `json:"lost_grants"`
	OutlivedLeases  int64 `json:"outlived_leases"`

	// Times are medians over the trials that measured them.
	Times    map[Timing]Median `json:"times"`
	Timeline []Bucket          `json:"timeline,omitempty"` // timed scenarios only
	Runs     []Trial           `json:"runs"`
}

// Event is an anomaly or side effect that a trial counts.
type Event string

// The events that harm a customer. They count orders, after the retries at the end of a trial.
const (
	ChargedTwice    Event = "charged_twice"     // the provider's log has more than one payment
	RecordedTwice   Event = "recorded_twice"    // the ledger has more than one charge
	PaidNotRecorded Event = "paid_not_recorded" // the provider has a payment, and the ledger no charge
	Stuck           Event = "stuck"             // neither has one, although the lock service grants locks
)

// The events that show what happened to the locks and the ledger.
const (
	DoubleGrant    Event = "double_grants"    // a lock was granted during another holder's lease
	LostCharge     Event = "lost_charges"     // an acknowledged charge is missing from the ledger
	RepeatedToken  Event = "repeated_tokens"  // a fencing token was issued twice
	FalseRejection Event = "false_rejections" // the ledger rejected the current holder
	OrphanedLock   Event = "orphaned_locks"   // a lock remains on the primary without a holder
	LostGrant      Event = "lost_grants"      // a held lock is missing on the promoted replica
	OutlivedLease  Event = "outlived_leases"  // a holder still worked after its lock expired and was regranted
)

// Harms lists the events that harm a customer, the worst first.
var Harms = []Event{ChargedTwice, RecordedTwice, PaidNotRecorded, Stuck}

// Events lists all events in the order of the tables.
var Events = slices.Concat(Harms,
	[]Event{DoubleGrant, LostCharge, RepeatedToken, FalseRejection, OrphanedLock, LostGrant, OutlivedLease})

// Title returns the event's display name, such as "charged twice".
func (e Event) Title() string {
	if e == PaidNotRecorded {
		return "paid, not recorded"
	}
	return strings.ReplaceAll(string(e), "_", " ")
}

// Timing names a duration in a trial under load.
type Timing string

const (
	FirstWrite Timing = "first_write" // from the fault until the servers accept a write again
	Outage     Timing = "outage"      // longest time without a grant
)

// Timings lists the timings in the order of the tables.
var Timings = []Timing{FirstWrite, Outage}

// Bucket is 100 ms of a scenario's timeline, summed over its trials.
type Bucket struct {
	AtNS    int64 `json:"at_ns"`  // its start, relative to the fault; negative before it
	Trials  int   `json:"trials"` // number of trials that were running
	Granted int64 `json:"granted"`
	Held    int64 `json:"held"`
	// Failed counts unreplicated locks, errors and timeouts, at the time they
	// returned.
	Failed int64 `json:"failed"`
	Lost   int64 `json:"lost,omitempty"` // grants whose lock was lost later; only in drills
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
	OutageOpen bool `json:"outage_open,omitempty"`
	// NoGrants means that the path granted nothing for longer than a job holds its lock.
	NoGrants bool   `json:"no_grants,omitempty"`
	History  string `json:"history,omitempty"` // see HistoryName

	// Retries lists why earlier attempts at this trial were inconclusive.
	Retries []string `json:"retries,omitempty"`
	// HeldAtFault is how many locks were held when the fault was injected.
	HeldAtFault int64 `json:"held_at_fault"`
	// Strata is set only in a trial with the Traffic of a service.
	Strata []StratumCounts `json:"strata,omitempty"`
	// Liveness is nil if the trial ended early.
	Liveness *Liveness `json:"liveness,omitempty"`
}
