package latency

import (
	"cmp"
	"slices"

	"lockcost/results"
)

// Sweep is the part of a Plan that only a sweep has. A sweep is a run at several rates.
type Sweep struct {
	RatesPerS   []float64   `json:"rates_per_s"` // the user's rates, in ascending order
	MaxRatePerS float64     `json:"max_rate_per_s"`
	SLOs        []SLO       `json:"slos"`
	Paths       []SweptPath `json:"paths"`
}

// Peak returns the highest of the user's rates, per second.
func (s Sweep) Peak() float64 { return slices.Max(s.RatesPerS) }

// SweptPath describes one path of a sweep.
type SweptPath struct {
	Name string `json:"name"` // see Entry.Name
	// LockOf names the first path that takes the same lock, which may be this one. Only that path's lock is measured,
	// so that chance cannot give one lock two limits. It is "" if the path cannot run without the ledger.
	LockOf           string       `json:"lock_of,omitempty"`
	Redis            results.Role `json:"redis_role,omitempty"` // of the servers that grant its locks; "" if not Redis
	WaitsForReplicas bool         `json:"waits_for_replicas,omitempty"`
	WaitTimeoutNS    int64        `json:"wait_timeout_ns,omitempty"`   // of its WAIT; 0 if a lock library chooses it
	HoldsTransaction bool         `json:"holds_transaction,omitempty"` // a connection to the ledger is busy while it pays
	Commits          int          `json:"commits_per_job"`
	Pool             int          `json:"pool,omitempty"` // of each instance; 0 unless its size is fixed
	// Shared is set if each instance has one multiplexed connection. OnOwnPool then names the same path with a pool, if
	// the sweep has it.
	Shared    bool   `json:"shared_connection,omitempty"`
	OnOwnPool string `json:"on_own_pool,omitempty"`
}

// Series says why a sweep has measured an Entry.
type Series string

// The series.
const (
	SeriesLock Series = "lock" // the lock alone, at rising rates
	SeriesJob  Series = "job"  // the whole job at rising rates, on the user's servers
	SeriesWork Series = "work" // the whole job at one low rate, on lockcost's servers
	SeriesLag  Series = "lag"  // the lock alone, with a replica that is more and more delayed
	// SeriesNagle is a lock with WAIT alone, in the second state of the replica (see Plan.SecondState). That state only
	// adds delays, so at other rates than the user's it takes the place of SeriesLock.
	SeriesNagle Series = "nagle"
)

// Capacity is what a sweep has found for one path. analysis.SummarizeRecord computes it.
type Capacity struct {
	SweptPath
	Lock Ladder `json:"lock,omitempty"` // at each rate, in the worse state of the replica
	Job  Ladder `json:"job,omitempty"`
	Lag  Ladder `json:"lag,omitempty"` // begins with the step of Lock that has the same rate
	// NoDelay and Nagle have the steps of Lock in the first and in the second state, if both were measured.
	NoDelay Ladder `json:"no_delay,omitempty"`
	Nagle   Ladder `json:"nagle,omitempty"`
	// SkippedJob is set if Job lacks some of the user's rates for want of connections.
	SkippedJob *SkippedJob `json:"skipped_job,omitempty"`

	// The remaining fields say what to provision for Sweep.Peak. Each is 0 if it is unknown.

	// RedisCPURatio is the measured share of one CPU that the busiest primary used. On the user's servers it includes the
	// work for other clients.
	RedisCPURatio float64 `json:"redis_cpu_ratio"`
	// LockPool has room for a lock server that takes twice as long. If the path waits for replicas, it also has room for
	// as much lag as the SLO allows, which the pool that was tested may have shown to have.
	LockPool PoolAdvice `json:"lock_pool"`
	// PoolsRunOutNS is the lag of the replica, computed as an RTT, from which every connection of the pools is busy. It
	// is 0 if WAIT times out before that.
	PoolsRunOutNS int64 `json:"pools_run_out_ns"`
	// BusyWithoutReplica is what LockPool.Busy would be if every WAIT timed out.
	BusyWithoutReplica float64 `json:"busy_connections_without_replica"`
	CommitsPerS        float64 `json:"commits_per_s"`
	// LedgerPool has room for a ledger that takes twice as long. HeldLedgerPool is that of a service that also holds its
	// connection while it pays.
	LedgerPool     PoolAdvice `json:"ledger_pool"`
	HeldLedgerPool PoolAdvice `json:"held_ledger_pool"`
}

// PoolAdvice describes a pool that each instance of a service should have. On a Cluster, it has one to each shard.
type PoolAdvice struct {
	Busy float64 `json:"busy_connections"` // the mean number in use, by Little's law
	// With Size connections, too few callers have to wait for one to affect the percentile of an SLO.
	Size int `json:"size"`
}

// Ladder returns the steps of a series.
func (c Capacity) Ladder(s Series) Ladder {
	return map[Series]Ladder{SeriesLock: c.Lock, SeriesJob: c.Job, SeriesLag: c.Lag, SeriesNagle: c.Nagle}[s]
}

// JoinStates moves the steps of c.Lock, which must be those of the first state, to c.NoDelay, and gives it the worse
// step at each rate. A miss in both states is that of the first, which no upgrade avoids.
func (c *Capacity) JoinStates() {
	if c.Nagle == nil {
		return
	}
	c.NoDelay, c.Lock = c.Lock, slices.Clone(c.Lock)
	for _, second := range c.Nagle {
		i, found := slices.BinarySearchFunc(c.Lock, second.RatePerS, func(s Step, rate float64) int {
			return cmp.Compare(s.RatePerS, rate)
		})
		switch {
		case !found:
			c.Lock = slices.Insert(c.Lock, i, second)
		case c.Lock[i].Outcome == SLOMissed:
		case c.Lock[i].Bottleneck.Local() && !c.Lock[i].Transient: // this machine's limit spoils the second too
		case second.Outcome.Worse(c.Lock[i].Outcome),
			second.Outcome == c.Lock[i].Outcome && second.ValueNS > c.Lock[i].ValueNS:
			c.Lock[i] = second
		}
	}
}

// Skips reports whether the job was skipped at a rate.
func (c Capacity) Skips(ratePerS float64) bool {
	return c.SkippedJob != nil && ratePerS >= c.SkippedJob.RatePerS
}

// A Ladder is a list of steps in the order of rising rate or lag.
type Ladder []Step

// Step is the result of one path at one rate and one lag.
type Step struct {
	// SLOCheck is the check with the worst outcome, or the first of several such checks.
	SLOCheck
	Others       []SLOCheck `json:"other_checks,omitempty"` // of the remaining SLOs
	ReplicaRTTNS int64      `json:"replica_rtt_ns"`
	// LatencyNS is the percentile of the first SLO. Unlike ValueNS, it counts a failed operation with the time that it
	// took. It is 0 with too few samples.
	LatencyNS int64 `json:"latency_ns"`
	// UnfilteredNS is LatencyNS with the disturbed moments too. LeftOutRatio is their share of the samples, 0 to 1.
	UnfilteredNS int64   `json:"unfiltered_ns,omitempty"`
	LeftOutRatio float64 `json:"left_out_ratio,omitempty"`
	Noise        Noise   `json:"noise,omitzero"` // the mean of the rounds
	// PlainP99NS is the P99 of a command that does not wait for replicas, on a connection that WAIT blocks, or 0. It is
	// that of the lock's own write, which arrives as randomly as any other command of the service.
	PlainP99NS int64 `json:"plain_command_p99_ns,omitempty"`
	// Overloaded is set if most rounds fell behind, so that a longer run would be slower.
	Overloaded bool `json:"overloaded,omitempty"`
	Disturbed  bool `json:"disturbed,omitempty"` // see Entry.Disturbed and Entry.TooNoisy
	// Bottleneck is set if the step is beyond the path's limit, or beyond what this machine can measure.
	Bottleneck Bottleneck `json:"bottleneck,omitempty"`
	// Transient is set if that bottleneck came and went, so that it says nothing about the rate.
	Transient bool `json:"passing,omitempty"`
	// Errors counts the failed jobs by their kind, if some have failed for another reason than a delay.
	Errors map[string]int64 `json:"errors,omitempty"`
	// Stalls are those of Redis while the step and any that took turns with it were measured.
	Stalls ServerStalls `json:"server_stalls,omitzero"`
}

// Limit returns the index of the first step that has a bottleneck, or len(l), and that of the last step before it that
// has met the SLO, or -1. Any steps between them were too close to call. A Transient bottleneck counts only if
// none of the service lasts, and noise only if the ladder has not got past it.
func (l Ladder) Limit() (met, beyond int) {
	lasting := slices.ContainsFunc(l, func(s Step) bool {
		return s.Bottleneck != "" && !s.Bottleneck.Local() && !s.Transient
	})
	met = -1
	for i, s := range l {
		if ignored := s.Transient && (lasting || s.Bottleneck.Local() && i+1 < len(l)); s.Bottleneck != "" && !ignored {
			return met, i
		}
		if s.Outcome == SLOMet {
			met = i
		}
	}
	return met, len(l)
}

// At returns the step at a rate. If the ladder has ended below that rate, it returns the step that ended it. The result
// is an inconclusive Step without a rate if there is neither.
func (l Ladder) At(ratePerS float64) Step {
	if i := slices.IndexFunc(l, func(s Step) bool { return s.RatePerS == ratePerS }); i >= 0 {
		return l[i]
	}
	if _, beyond := l.Limit(); beyond < len(l) && l[beyond].RatePerS < ratePerS {
		return l[beyond]
	}
	return Step{SLOCheck: SLOCheck{Outcome: SLOInconclusive, Doubt: DoubtNotRun}}
}
