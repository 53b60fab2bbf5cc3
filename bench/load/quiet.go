package load

import (
	"cmp"
	"slices"
	"time"
)

// A P99 is decided by the slowest hundredth of the operations, and so by whatever takes a hundredth of the time. On a
// shared machine that is often somebody else's work. This file picks the operations that show a quiet machine.
//
// It picks them by the time at which they were due, and not by whether they overlapped a disturbance, which the slow
// ones do more often.

// A Moment is a time in which this machine was disturbed.
type Moment struct {
	From, To time.Time
	Lost     time.Duration // the CPU time that was taken at some point between them
	Shared   bool          // other processes took it, so that ours still got their turns
}

const (
	// margin widens each moment at both ends.
	margin = time.Millisecond
	// maxLead limits how long before a moment an operation may be due to count as disturbed by it. An operation that
	// takes longer is mostly waiting, for a payment or the network, so only its first and its last part count.
	maxLead = 10 * time.Millisecond
	// minServerStall is the shortest delay that can be told from noise that has gone unseen.
	minServerStall = 10 * time.Millisecond
)

// A sensitivity says how a metric suffers from a moment, in multiples of the time that was lost.
type sensitivity struct {
	backlog float64 // how long it takes to catch up, which is also the longest delay
	shared  float64 // the longest delay if the moment is Shared
}

var (
	// A lock server gets at least its half of a CPU, and is idle for at least half of the time.
	acquireSensitivity = sensitivity{backlog: 1, shared: 0.5}
	// The ledger has a low priority, and may be busy for two thirds of the time.
	jobSensitivity = sensitivity{backlog: 2, shared: 2}
)

// A disturbance is a series of moments together with the backlog that they leave. Times count from the start of the run.
type disturbance struct {
	from, to time.Duration
	delay    time.Duration // the most that it can have added to an operation
}

// disturbances are in ascending order, and do not overlap.
type disturbances []disturbance

// disturbances merges moments, which must be ordered by From. start is the start of the run.
func (s sensitivity) disturbances(moments []Moment, start time.Time) (all disturbances) {
	const maxBacklog = 250 * time.Millisecond // what is left after that counts as a stall
	for _, m := range moments {
		from, to := m.From.Sub(start)-margin, m.To.Sub(start)+margin
		if len(all) == 0 || all[len(all)-1].to < from {
			all = append(all, disturbance{from: from, to: to})
		}
		last := &all[len(all)-1]
		backlog := time.Duration(s.backlog * float64(m.Lost))
		// No earlier backlog shrinks while the time is lost.
		caughtUp := to + backlog
		if last.delay > 0 {
			caughtUp = max(to, last.to+m.Lost) + backlog
		}
		last.to = max(last.to, min(caughtUp, to+maxBacklog))
		if m.Shared {
			backlog = time.Duration(s.shared * float64(m.Lost))
		}
		last.delay += backlog
	}
	return all
}

// delay returns the most that can have been added to an operation that ran between two times. It is 0 if the machine
// was quiet.
func (all disturbances) delay(from, to time.Duration) (sum time.Duration) {
	i, _ := slices.BinarySearchFunc(all, from, func(d disturbance, t time.Duration) int { return cmp.Compare(d.to, t) })
	for ; i < len(all) && all[i].from <= to; i++ {
		sum += all[i].delay
	}
	return sum
}

// A timing is the acquire or the job of an operation that has succeeded.
type timing struct {
	due, lag, latency time.Duration
	stalled           time.Duration // the part of latency in which the driver was stalled
	effect            time.Duration // the part of a job at the ledger, if it is positive
	excluded          bool          // see sample
}

func (t timing) end() time.Duration { return t.due + t.lag + t.latency }

// pickQuiet returns the timings that were due while the machine was quiet, and how many were due while it was not. It
// sorts its argument.
//
// Whatever stalls a server may also disturb the machine, as a script does that starts and then sends a slow command.
// Picking by time would hide every such stall, and keeping them whole would inflate their share. So the operations that
// were due during a stall are thinned out evenly, by as much as the others.
func pickQuiet(all []timing, noise disturbances) (quiet []timing, disturbed int) {
	if len(all) == 0 {
		return nil, 0
	}
	slices.SortFunc(all, func(a, b timing) int { return cmp.Compare(a.due, b.due) })
	fastest := slices.MinFunc(all, func(a, b timing) int { return cmp.Compare(a.latency, b.latency) }).latency
	lead := min(fastest, maxLead)
	var inStall []timing
	var stallEnd time.Duration
	for _, t := range all {
		if t.latency-fastest > minServerStall+max(t.stalled, noise.delay(t.due, t.end())) {
			stallEnd = max(stallEnd, t.end()-fastest)
		}
		calm := noise.delay(t.due, t.due+lead)+noise.delay(t.due+fastest-lead, t.due+fastest+lead/2) == 0
		if !calm {
			disturbed++
		}
		switch {
		case t.due < stallEnd && (!t.excluded || t.lag < minServerStall):
			inStall = append(inStall, t)
		case calm && !t.excluded:
			quiet = append(quiet, t)
		}
	}
	kept, others := len(quiet), len(all)-len(inStall)
	for i, t := range inStall {
		if others == 0 || i*kept%others < kept {
			quiet = append(quiet, t)
		}
	}
	return quiet, disturbed
}
