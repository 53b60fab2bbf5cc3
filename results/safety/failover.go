// Package safety defines the records of failover trials and drills, and derives the safety matrix from them.
package safety

import (
	"time"

	"lockcost/results"
)

// FailoverSchema is the schema of failover.json.
const FailoverSchema = "lockcost/failover/v4"

// Failover is the record of fault injection trials. SummarizeFailover derives the
// totals and timings from the raw trials.
type Failover struct {
	Schema      string              `json:"schema"`
	StartedAt   time.Time           `json:"started_at"`
	EndedAt     time.Time           `json:"ended_at"`
	Interrupted bool                `json:"interrupted"`
	Arguments   []string            `json:"arguments,omitempty"` // see latency.Record.Arguments
	Environment results.Environment `json:"environment"`
	Plan        FailoverPlan        `json:"plan"`
	Scenarios   []Scenario          `json:"scenarios"`
	// Coverage says which scenarios test each path of the plan against each fault class. Its first key is the
	// path's label.
	Coverage map[string]map[FaultClass]Coverage `json:"coverage,omitempty"`
}

// FailoverPlan is the configuration of the trials. Each Scenario has the settings that it ran with.
type FailoverPlan struct {
	Trials   int     `json:"trials"`            // for each scenario and path
	RatePerS float64 `json:"rate_per_s"`        // jobs per second of each path, in timed scenarios
	Replicas int     `json:"replicas"`          // as requested; 0 if no path uses a replicated Redis
	Cluster  bool    `json:"cluster,omitempty"` // Redis Cluster instead of Sentinel
	Seed     uint64  `json:"seed"`              // shuffles the trials
	Env      string  `json:"env"`               // process or container
	// Endpoint means that the clients knew only one address, which followed the primary.
	Endpoint bool `json:"endpoint,omitempty"`
	// NotRun lists the paths and scenarios that the servers could not run, each with the reason.
	NotRun []string `json:"not_run,omitempty"`
	// Service is set if the trials simulated the traffic and the network of a user's service.
	Service *Application `json:"service,omitempty"`
}

// Scenario holds all trials of one scenario variant and path.
// Aggregates exclude inconclusive trials.
type Scenario struct {
	Scenario string `json:"scenario"`
	// Variant names what differs from the plain scenario, such as min-replicas.
	Variant string            `json:"variant,omitempty"`
	Class   FaultClass        `json:"class,omitempty"` // "" if it is outside the safety matrix
	Summary string            `json:"summary"`         // one-line description
	Path    string            `json:"path"`
	Options map[string]string `json:"options"`
	Kind    results.Kind      `json:"kind"` // the kind of the path
	Settings
	Trials       int `json:"trials"` // including inconclusive ones
	Inconclusive int `json:"inconclusive"`

	// Cluster means that all locks were on one shard of a Redis Cluster. Replicas are
	// those of that shard, and DownAfterNS is the cluster-node-timeout.
	Cluster bool `json:"cluster,omitempty"`

	Totals

	// Times are medians over the trials that measured them.
	Times    map[Timing]Median `json:"times"`
	Timeline []Bucket          `json:"timeline,omitempty"` // timed scenarios only
	Runs     []Trial           `json:"runs"`
}

// Settings are those with which the trials of a scenario ran.
type Settings struct {
	TTLNS        int64   `json:"ttl_ns"` // TTL of the locks, or of the sessions that hold them
	Replicas     int     `json:"replicas"`
	DownAfterNS  int64   `json:"down_after_ns"`
	ReplicaRTTNS int64   `json:"replica_rtt_ns"`
	RatePerS     float64 `json:"rate_per_s"` // jobs per second; both clients request every job
	HoldNS       int64   `json:"hold_ns"`    // how long the first client holds a lock
	Timed        bool    `json:"timed"`      // trials ran one at a time
}

// Totals are the sums of the Events of all conclusive trials.
type Totals struct {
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
}

// Timing names a duration in a trial under load.
type Timing string

const (
	FirstWrite Timing = "first_write" // from the fault until the servers accept a write again
	Outage     Timing = "outage"      // longest time without a grant

	// The next two timings are measured only in the planned failover of a review. Each is a count divided by a
	// rate, which gives the number of seconds of traffic that were affected.
	OldPrimary Timing = "old_primary" // locks that the old primary granted after the promotion
	Split      Timing = "split"       // duplicate requests, sent without delay, that led to a second payment
)

// Timings lists the timings that are summarized, in the order of the tables.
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
	Events  map[Event]int64  `json:"events"`
	Granted int64            `json:"granted"`
	Expired int64            `json:"expired"` // requests that could not start in time
	Errors  map[string]int64 `json:"errors"`
	Times   map[Timing]int64 `json:"times"` // nanoseconds
	// OutageOpen means that the trial ended during the outage, so Outage is a lower bound.
	OutageOpen bool `json:"outage_open,omitempty"`
	// NoGrants means that the path granted nothing for longer than a job holds its lock.
	NoGrants bool   `json:"no_grants,omitempty"`
	History  string `json:"history,omitempty"` // see HistoryName

	// HeldAtFault is how many locks were held when the fault was injected.
	HeldAtFault int64 `json:"held_at_fault"`
	// Liveness is nil if the trial ended early.
	Liveness *Liveness `json:"liveness,omitempty"`
}

// Median is the median over trials.
type Median struct {
	N        int   `json:"n"` // number of trials
	MedianNS int64 `json:"median_ns"`
	// LowerBound means that trials ended during the outage, so that the median may be higher.
	LowerBound bool `json:"lower_bound,omitempty"`
}
