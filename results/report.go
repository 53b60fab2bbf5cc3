package results

import (
	"cmp"
	"slices"
	"time"
)

// ServerReport is what one of the user's servers said about itself between the rounds. A history is empty if the server
// did not tell.
type ServerReport struct {
	Server   string       `json:"server"` // primary (primary-1 on a cluster) or ledger, whichever process had that role
	Replicas History[int] `json:"replicas,omitempty"`
	// DelaysReplication is Redis's repl-disable-tcp-nodelay. It is read only if a path waits for replicas.
	DelaysReplication History[bool]       `json:"delays_replication,omitempty"`
	CommitWait        History[CommitWait] `json:"commit_wait,omitempty"`
	// Nagle says why a replica of Redis may lack TCP_NODELAY. It is set only if a path waits for replicas.
	Nagle NagleCause `json:"nagle,omitempty"`
	// Resyncs counts how often a replica connected to Redis under load, and Forks how often Redis forked under load.
	Resyncs int `json:"resyncs,omitempty"`
	Forks   int `json:"forks,omitempty"`
	// ForkMaxNS is the longest fork that was seen. Of several forks in one round, Redis tells only of the last.
	ForkMaxNS int64 `json:"fork_max_ns,omitempty"`
}

// NagleCause is a reason to suspect that Nagle's algorithm holds back a replica's answers to WAIT. No command tells
// whether it does.
type NagleCause string

// The values of NagleCause.
const (
	NagleAfterResync NagleCause = "partial-resync" // the primary has served a partial resynchronization
	NagleInVersion   NagleCause = "version"        // it is Valkey 8.1 or later, whose replicas never set TCP_NODELAY
)

// CommitWait says whether the ledger's commits wait for a replica.
type CommitWait string

// The values of CommitWait.
const (
	CommitWaitOff       CommitWait = "off"
	CommitWaitOn        CommitWait = "on"        // semi-synchronous replication, or a synchronous standby
	CommitWaitSuspended CommitWait = "suspended" // semi-synchronous replication is on, but has given up on its replicas
)

// History holds the first value that something had, followed by each change.
type History[T comparable] []Reading[T]

// Reading is a value, with the time at which it was first seen.
type Reading[T comparable] struct {
	At    time.Time `json:"at"`
	Value T         `json:"value"`
}

// Add appends a value, unless it equals the last one.
func (h *History[T]) Add(at time.Time, value T) {
	if n := len(*h); n == 0 || (*h)[n-1].Value != value {
		*h = append(*h, Reading[T]{at, value})
	}
}

// Contains reports whether the value was seen at any time.
func (h *History[T]) Contains(value T) bool {
	return slices.ContainsFunc(*h, func(r Reading[T]) bool { return r.Value == value })
}

func (h *History[T]) extend(later History[T]) {
	for _, r := range later {
		h.Add(r.At, r.Value)
	}
}

// merge keeps the longer of two histories of the same period. Their clocks differ, so they cannot be interleaved.
func (h *History[T]) merge(other History[T]) {
	if len(other) > len(*h) {
		*h = slices.Clone(other)
	}
}

// ServerReports holds one report for each server.
type ServerReports []ServerReport

// Extend adds reports of a later period.
func (s *ServerReports) Extend(later ...ServerReport) {
	for _, l := range later {
		r := s.of(l.Server)
		r.Replicas.extend(l.Replicas)
		r.DelaysReplication.extend(l.DelaysReplication)
		r.CommitWait.extend(l.CommitWait)
		r.Nagle = cmp.Or(r.Nagle, l.Nagle)
		r.Resyncs, r.Forks, r.ForkMaxNS = r.Resyncs+l.Resyncs, r.Forks+l.Forks, max(r.ForkMaxNS, l.ForkMaxNS)
	}
}

// Merge adds another driver's reports of the same period. What both have seen counts once.
func (s *ServerReports) Merge(others ...ServerReport) {
	for _, o := range others {
		r := s.of(o.Server)
		r.Replicas.merge(o.Replicas)
		r.DelaysReplication.merge(o.DelaysReplication)
		r.CommitWait.merge(o.CommitWait)
		r.Nagle = cmp.Or(r.Nagle, o.Nagle)
		r.Resyncs, r.Forks, r.ForkMaxNS = max(r.Resyncs, o.Resyncs), max(r.Forks, o.Forks), max(r.ForkMaxNS, o.ForkMaxNS)
	}
}

// of returns the report of a server, which it adds if necessary.
func (s *ServerReports) of(server string) *ServerReport {
	i := slices.IndexFunc(*s, func(r ServerReport) bool { return r.Server == server })
	if i < 0 {
		i, *s = len(*s), append(*s, ServerReport{Server: server})
	}
	return &(*s)[i]
}
