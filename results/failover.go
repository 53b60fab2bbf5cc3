package results

import (
	"strings"
	"time"
)

// FailoverSchema is the schema of failover.json.
const FailoverSchema = "lockcost/failover/v1"

// Failover is the record of fault experiments: what each path let through in each
// scenario. The trials, phases, timelines and the spans of windows are measured.
// analysis.SummarizeFailover computes everything else from them.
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

// FailoverPlan is what the user asked for.
type FailoverPlan struct {
	Trials        int     `json:"trials"`     // for each scenario and path
	RatePerS      float64 `json:"rate_per_s"` // acquisitions per second, in timed scenarios
	TTLNS         int64   `json:"ttl_ns"`     // of the locks, unless a scenario sets its own
	OpTimeoutNS   int64   `json:"op_timeout_ns"`
	WaitReplicas  int     `json:"wait_replicas"`
	WaitTimeoutNS int64   `json:"wait_timeout_ns"`
	Sentinels     int     `json:"sentinels"`
	Seed          uint64  `json:"seed"` // of the order of the trials
	Env           string  `json:"env"`  // process or container
	Quick         bool    `json:"quick"`

	Scenarios []string `json:"scenarios"` // names, with a variant as name:variant
	Paths     []string `json:"paths"`     // labels
	// NotRun lists paths of `--paths all` that could not be run, each with the
	// reason.
	NotRun        []string `json:"not_run,omitempty"`
	DownAfterNS   []int64  `json:"down_after_ns,omitempty"`  // the values for crash-steady; empty if no path uses Sentinel
	ReplicaRTTsNS []int64  `json:"replica_rtt_ns,omitempty"` // the values for crash-steady
	HoldNS        int64    `json:"hold_ns"`                  // as requested; 0 if it is computed from down-after, see Scenario.HoldNS
	Parallel      int      `json:"side_by_side"`             // number of trials that run at once if nothing is timed; 0 in older records
	Windows       bool     `json:"windows"`                  // the replication window was requested too

	HoldsNS []int64 `json:"holds_ns,omitempty"` // the values for crash-steady, if there are several
	Untimed bool    `json:"untimed,omitempty"`  // no scenario was timed
}

// Scenario has all trials of one scenario and variant, for one path with one group
// of settings (SameAs). Sums and shares leave out void trials. A share counts only
// trials that report the event.
type Scenario struct {
	Scenario            string            `json:"scenario"`
	Variant             string            `json:"variant,omitempty"` // what differs from the plain scenario, such as min-replicas
	Class               FaultClass        `json:"class"`
	Core                bool              `json:"core"`    // see Coverage
	Summary             string            `json:"summary"` // what is done, in one line
	Path                string            `json:"path"`
	Options             map[string]string `json:"options"`
	Kind                Kind              `json:"kind"`              // of the path, as in a run's record
	Service             string            `json:"service,omitempty"` // the lock service: redis, independents, etcd or zookeeper; "" without a lock, and in older records
	Nodes               int               `json:"nodes,omitempty"`   // servers of that service, without Sentinels
	TTLNS               int64             `json:"ttl_ns"`            // of the locks, or of the sessions that hold them
	Replicas            int               `json:"replicas"`
	DownAfterNS         int64             `json:"down_after_ns"`
	ReplicaRTTNS        int64             `json:"replica_rtt_ns"`
	RatePerS            float64           `json:"rate_per_s"`      // acquisitions asked for, by both clients together
	HoldNS              int64             `json:"hold_ns"`         // how long the first of two clients holds the lock of an order
	SecondClientDelayNS int64             `json:"second_after_ns"` // how much later the second client asks for the same order
	Timed               bool              `json:"timed"`           // the trials ran alone, so others did not disturb their latencies
	Trials              int               `json:"trials"`          // all that ended, including void ones
	Inconclusive        int               `json:"void"`            // trials that show nothing; they are in no number below

	DoubleGrants     int64 `json:"double_grants"`
	DuplicateCharges int64 `json:"double_charges"`
	LostCharges      int64 `json:"lost_charges"`
	RepeatedTokens   int64 `json:"repeated_tokens"`
	FalseRejections  int64 `json:"rightful_refused"`
	OrphanedLocks    int64 `json:"orphaned_locks"`
	LostGrants       int64 `json:"lost_grants"`
	OutlivedLeases   int64 `json:"outlived_leases"`
	DuplicateCalls   int64 `json:"duplicate_calls"`

	Granted        int64            `json:"granted"`
	Held           int64            `json:"held"`
	Unreplicated   int64            `json:"unreplicated"`
	Expired        int64            `json:"expired"`
	FalseFailovers int64            `json:"false_failovers"` // failovers that began before the fault; their trials are void
	Errors         map[string]int64 `json:"errors"`          // failed acquisitions, and failed steps after them, by kind

	// Proportions says for each event in how many trials it happened, of those that
	// report it. An event that no trial reports is absent.
	Proportions map[Event]Proportion `json:"shares"`
	// Times are medians over the trials that measured them.
	Times map[Timing]Median `json:"times"`
	// Phases has the response times of granted acquisitions, merged over all trials
	// that are not void. During lasts from the fault to the first grant after it,
	// or as long as the fault if grants go on. A phase without grants is absent.
	Phases   map[Phase]Span `json:"phases"`
	Timeline []Bucket       `json:"timeline,omitempty"` // all trials merged, with the fault at 0; only for timed scenarios
	Runs     []Trial        `json:"runs"`
}

// Event is something that should not happen, or that the reader should know about.
type Event string

const (
	DoubleGrant     Event = "double_grants"    // a lock was granted although another holder had it and its lease had not ended
	DuplicateCharge Event = "double_charges"   // orders charged more than once, by the ledger
	LostCharge      Event = "lost_charges"     // the client was told that the charge was done, but the ledger does not have it
	RepeatedToken   Event = "repeated_tokens"  // fencing tokens given to more than one grant
	FalseRejection  Event = "rightful_refused" // the ledger refused the latest holder of a lock
	OrphanedLock    Event = "orphaned_locks"   // locks on the primary at the end that nobody holds
	LostGrant       Event = "lost_grants"      // locks that were held at the promotion, but that the promoted server does not have
	OutlivedLease   Event = "outlived_leases"  // locks that were granted while an earlier holder still worked after the end of its lease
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

// Title returns the event's name with blanks: double charges.
func (e Event) Title() string { return strings.ReplaceAll(string(e), "_", " ") }

// Proportion is a share of trials with its exact interval at 95 % (Clopper and Pearson,
// 1934).
type Proportion struct {
	Trials int     `json:"trials"` // trials in which the event happened
	Total  int     `json:"of"`
	Low    float64 `json:"low_ratio"`
	High   float64 `json:"high_ratio"`
}

// Timing is a point in time or a duration in a trial. Times count from the fault,
// such as the crash, unless the comment says otherwise.
type Timing string

// The moments, in their usual order.
const (
	Detected       Timing = "noticed"     // enough Sentinels agree that the primary is down (+odown)
	Elected        Timing = "elected"     // one Sentinel leads the failover (+elected-leader)
	Promoted       Timing = "promoted"    // the replica has become the primary (+promoted-slave); for etcd and ZooKeeper: another member leads
	FirstWrite     Timing = "first_write" // a former replica accepts a write; for etcd and ZooKeeper: any member does, under the new leader
	Announced      Timing = "announced"   // Sentinel tells clients about the new primary (+switch-master)
	FirstGrant     Timing = "first_grant" // the first client gets a lock again
	FirstGrantA    Timing = "first_grant_first_client"
	FirstGrantB    Timing = "first_grant_second_client"
	Outage         Timing = "without_grant" // the longest time without a grant, during or after the fault
	FirstRejection Timing = "refusal"       // the first acquisition that was refused because replicas were missing
	Rejoined       Timing = "rejoined"      // from the restart until the replica is online again, or until the missing server works again
	Demoted        Timing = "old_stopped"   // from the moment the old primary wakes up until it accepts no more writes
	OrphanedFor    Timing = "orphaned_for"  // the longest time that a lock has no holder before it expires
	// LockLost and LossDetected are about a holder that is stopped or cut off. They
	// are medians over its locks. LockLost is when the lock service no longer has
	// the lock. LossDetected is when the holder's context ended, which can be
	// earlier or later. It counts only holders whose context did end: see the facts
	// holders_told and holders_not_told.
	LockLost     Timing = "lock_lost"
	LossDetected Timing = "loss_noticed"
)

// Timings lists the moments in their usual order.
var Timings = []Timing{Detected, Elected, Promoted, FirstWrite, Announced, FirstGrant, FirstGrantA, FirstGrantB, Outage, FirstRejection, Rejoined, Demoted, OrphanedFor, LockLost, LossDetected}

// Phase is a part of a trial: before, during or after the fault.
type Phase string

const (
	Before Phase = "before"
	During Phase = "during"
	After  Phase = "after"
)

// Phases lists the phases in the order of time.
var Phases = []Phase{Before, During, After}

// Bucket is 100 ms of a scenario, summed over its trials.
type Bucket struct {
	AtNS    int64 `json:"at_ns"`  // its start, relative to the fault; negative before it
	Trials  int   `json:"trials"` // number of trials that were running
	Granted int64 `json:"granted"`
	Held    int64 `json:"held"`
	// Failed counts unreplicated locks, errors and timeouts, at the time they
	// returned.
	Failed int64  `json:"failed"`
	P50NS  *int64 `json:"p50_ns"` // response time of granted acquisitions; nil with too few samples
	P99NS  *int64 `json:"p99_ns"`
}

// Trial has the measurements of one trial.
type Trial struct {
	Index        int       `json:"index"`
	StartedAt    time.Time `json:"started_at"`
	Inconclusive string    `json:"void,omitempty"` // why the trial shows nothing
	// Reason is what the servers said if something expected did not happen, such as
	// why no Sentinel promoted a replica.
	Reason string `json:"reason,omitempty"`
	// Events says how often each event happened. If an event cannot happen in this
	// trial, or was not checked, it is absent, not 0.
	Events         map[Event]int64  `json:"events"`
	Granted        int64            `json:"granted"`
	Held           int64            `json:"held"`
	Unreplicated   int64            `json:"unreplicated"`
	Expired        int64            `json:"expired"`
	FalseFailovers int64            `json:"false_failovers"`
	Errors         map[string]int64 `json:"errors"`
	Times          map[Timing]int64 `json:"times"` // nanoseconds
	// OutageOpen means that no lock had been granted again when the clients
	// stopped. Outage is then a lower bound.
	OutageOpen bool             `json:"still_without_grant,omitempty"`
	Metrics    map[string]int64 `json:"facts,omitempty"`   // numbers that only this scenario has, such as writes_before_refusal; names of durations end in _ns
	History    string           `json:"history,omitempty"` // its file in the folder of the record, see HistoryName

	// Retries has the reasons of earlier attempts at this trial that were void.
	Retries []string `json:"repeated,omitempty"`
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
	Unseen       int64   `json:"unseen"`         // grants whose key never appeared on the replica; they are in no other number
	// PredictedLoss is the share of crashes that we expect to lose a lock, because
	// the replica did not have it yet: 1 − exp(−rate × mean), for a Poisson
	// process. Measured is the share of crash-steady trials that did lose one, with
	// the same path, round trip and rate of grants. There, two clients ask for each
	// order and one gets it, so Scenario.RatePerS is twice RatePerS. Variants of
	// crash-steady do not count. Measured is nil if there were no such trials.
	// SummarizeFailover computes both.
	PredictedLoss float64     `json:"predicted_loss_ratio"`
	Measured      *Proportion `json:"measured_loss,omitempty"`
}
