package safety

import (
	"time"
)

// Application describes a user's service, which a review measures. Durations are in nanoseconds.
type Application struct {
	Path         string `json:"path"`                    // its lock and guard today
	ClientConfig string `json:"client_config,omitempty"` // base name of the lock library's file
	// ClientConfigNotes are sentences about its settings that were translated, replaced or ignored.
	ClientConfigNotes []string `json:"client_config_notes,omitempty"`
	// Endpoint means that the service knows only one address of Redis, which follows the primary.
	Endpoint bool `json:"endpoint,omitempty"`
	// DatabaseOnly means that a job has no effect but its write to the ledger.
	DatabaseOnly bool `json:"database_only,omitempty"`
	// NoProviderKeys means that the payment provider does not support idempotency keys.
	NoProviderKeys bool `json:"no_provider_keys,omitempty"`

	Replicas     int   `json:"replicas"`
	WaitReplicas int   `json:"wait_replicas,omitempty"` // how many of them WAIT asks for, except in the trials
	DownAfterNS  int64 `json:"down_after_ns"`
	ClientRTTNS  int64 `json:"client_rtt_ns"`
	ReplicaRTTNS int64 `json:"replica_rtt_ns"`
	LedgerRTTNS  int64 `json:"ledger_rtt_ns"`
	// ReplicationLagNS is how far the replica is behind when the primary crashes.
	ReplicationLagNS int64 `json:"replication_lag_ns"`
	// LedgerLagNS is how far the ledger's replica is behind when it takes over, and LedgerReplicaRTTNS the distance of a
	// synchronous one whose price is wanted. Each is 0 if the user has not said.
	LedgerLagNS        int64 `json:"ledger_lag_ns,omitempty"`
	LedgerReplicaRTTNS int64 `json:"ledger_replica_rtt_ns,omitempty"`

	TTLNS            int64 `json:"ttl_ns"`
	AcquireTimeoutNS int64 `json:"acquire_timeout_ns"` // 0 for one attempt

	Traffic
	// HotShare is the share of the orders that lock one of Keys accounts instead of the order. Keys is
	// 0 if none do.
	Keys     int     `json:"keys,omitempty"`
	HotShare float64 `json:"hot_share_ratio,omitempty"`

	// How often things go wrong; 0 if the user has not said.
	CrashesPerYear          float64 `json:"crashes_per_year,omitempty"`
	PlannedFailoversPerYear float64 `json:"planned_failovers_per_year,omitempty"`
	KillsPerYear            float64 `json:"kills_per_year,omitempty"`  // kills of all instances at once
	ResetsPerYear           float64 `json:"resets_per_year,omitempty"` // resets of all connections to the provider
	LedgerFailoversPerYear  float64 `json:"ledger_failovers_per_year,omitempty"`
	LostRepliesPerMillion   float64 `json:"lost_replies_per_million,omitempty"`

	// Defaults are the names of the flags that the user has not set.
	Defaults []string `json:"defaults"`
}

// Harms returns the events that must not happen to the service. A review estimates how often the first of them
// happens.
func (s Application) Harms() []Event {
	if s.DatabaseOnly {
		return []Event{RecordedTwice}
	}
	return []Event{ChargedTwice, RecordedTwice}
}

// KeyRate returns the orders per second on each hot key.
func (s Application) KeyRate() float64 { return s.RatePerS * s.HotShare / float64(s.Keys) }

// Traffic describes the orders of a service and the requests for them.
type Traffic struct {
	RatePerS float64 `json:"rate_per_s"` // orders per second
	HoldNS   int64   `json:"hold_ns"`    // duration of a payment
	// The share of the orders whose payment takes SlowHoldNS instead.
	SlowRatio  float64 `json:"slow_ratio"`
	SlowHoldNS int64   `json:"slow_hold_ns"`
	// The share of the orders that are requested again DuplicateGapNS after the first request.
	DuplicateRatio float64 `json:"duplicate_ratio"`
	DuplicateGapNS int64   `json:"duplicate_gap_ns"`
	// An order that has not succeeded, even if its job still runs, is requested again every
	// RetryDelayNS, up to Retries times.
	Retries      int   `json:"retries"`
	RetryDelayNS int64 `json:"retry_delay_ns"`
	// InProcessRetries means instead that an instance repeats its own request RetryDelayNS after that has
	// failed. Such retries never overlap their request, and end when the instance dies.
	InProcessRetries bool `json:"in_process_retries,omitempty"`
}

// LongestHold returns how long the slowest payments take.
func (t Traffic) LongestHold() time.Duration {
	if t.SlowRatio > 0 {
		return time.Duration(t.SlowHoldNS)
	}
	return time.Duration(t.HoldNS)
}
