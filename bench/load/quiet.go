package load

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"lockcost/results/latency"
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
	Shared   bool          // a few other processes took it, so that ours still got their turns
}

const (
	// margin widens each moment at both ends.
	margin = time.Millisecond
	// maxLead limits how long before a moment an operation may be due to count as disturbed by it. An operation that
	// takes longer is mostly waiting, for a payment or the network, so only its first and its last part count.
	maxLead = 10 * time.Millisecond
	// maxWaitForTurn is how long it can take until a lock server gets its half of a CPU beside another process.
	maxWaitForTurn = 20 * time.Millisecond
	// maxLag is how late the driver may have started an operation that shows a server's stall.
	maxLag = 10 * time.Millisecond
)

// A sensitivity says how a metric suffers from a moment.
type sensitivity struct {
	backlog   time.Duration // how long it takes to catch up, as a multiple of the time that was lost
	getsTurns bool          // its servers keep up beside other processes
}

var (
	acquireSensitivity = sensitivity{backlog: 1, getsTurns: true}
	// The ledger has a low priority, and may be busy for two thirds of the time.
	jobSensitivity = sensitivity{backlog: 2}
)

// A period is a time between two offsets from the start of the run.
type period struct{ from, to time.Duration }

// A disturbance is a series of moments together with the backlog that they leave.
type disturbance struct {
	period
	end time.Duration // of the last moment
	// delay is the longest that an operation may wait because the servers were stopped. In a burst they go on running
	// beside other processes, so its delay depends on how much of it an operation overlaps.
	delay  time.Duration
	bursts []burst
}

type burst struct {
	period
	lost time.Duration
}

// disturbances are in ascending order, and do not overlap.
type disturbances []disturbance

// disturbances merges moments, which must be ordered by From. start is the start of the run.
func (s sensitivity) disturbances(moments []Moment, start time.Time) (all disturbances) {
	const maxBacklog = 250 * time.Millisecond // what is left after that counts as a stall
	for _, m := range moments {
		from, to := m.From.Sub(start)-margin, m.To.Sub(start)+margin
		if len(all) == 0 || all[len(all)-1].to < from {
			all = append(all, disturbance{period: period{from, from}, end: to})
		}
		last, backlog := &all[len(all)-1], s.backlog*m.Lost
		last.end = max(last.end, to)
		// No earlier backlog shrinks while the time is lost.
		last.to = min(max(to, last.to+m.Lost)+backlog, last.end+maxBacklog)
		if m.Shared && s.getsTurns {
			last.bursts = append(last.bursts, burst{period{from, to}, m.Lost})
		} else {
			last.delay += backlog
		}
	}
	return all
}

// during returns the disturbances that overlap the time between from and to.
func (all disturbances) during(from, to time.Duration) disturbances {
	all = all[sort.Search(len(all), func(i int) bool { return all[i].to >= from }):]
	return all[:sort.Search(len(all), func(i int) bool { return all[i].from > to })]
}

// delay returns the most that can have been added to an operation that ran between two times.
func (all disturbances) delay(from, to time.Duration) (sum time.Duration) {
	for _, d := range all.during(from, to) {
		var met time.Duration // the start of a script must not explain the stall that it causes afterwards
		for _, b := range d.bursts {
			met += max(min(b.lost, min(b.to, to)-max(b.from, from)), 0)
		}
		sum += min(d.delay, d.to-from) + min(met, (maxWaitForTurn+met)/2)
	}
	return sum
}

// A timing is the acquire or the job of an operation that has succeeded.
type timing struct {
	due, lag, latency time.Duration
	stalled           time.Duration // the part of latency in which the driver was stalled
	part              time.Duration // the write of an acquire or the effect of a job, if it is positive
	excluded          bool          // see sample
}

func (t timing) end() time.Duration { return t.due + t.lag + t.latency }

func fastestOf(all []timing) time.Duration {
	if len(all) == 0 {
		return 0
	}
	return slices.MinFunc(all, func(a, b timing) int { return cmp.Compare(a.latency, b.latency) }).latency
}

// serverStalls returns the time for which each operation was held up, if that is longer than the noise can explain.
func serverStalls(all []timing, noise disturbances) (stalls []period) {
	fastest := fastestOf(all)
	for _, t := range all {
		if late := t.latency - fastest - latency.MinStall; late > t.stalled && late > noise.delay(t.due, t.end()) {
			stalls = append(stalls, period{t.due, t.end() - fastest})
		}
	}
	return stalls
}

// pickQuiet returns the timings that were due while the machine was quiet, and how many were due while it was not. It
// sorts the timings and the stalls.
//
// Whatever stalls a server may also disturb the machine, as a script does that starts and then sends a slow command.
// Picking by time would hide every such stall, and keeping them whole would inflate their share. So the operations that
// ran into a stall are thinned out evenly, by as much as the others.
func pickQuiet(all []timing, noise disturbances, stalls []period) (quiet []timing, disturbed int) {
	slices.SortFunc(all, func(a, b timing) int { return cmp.Compare(a.due, b.due) })
	slices.SortFunc(stalls, func(a, b period) int { return cmp.Compare(a.from, b.from) })
	fastest := fastestOf(all)
	lead := min(fastest, maxLead)
	var inStall []timing
	var stallEnd time.Duration
	for _, t := range all {
		for ; len(stalls) > 0 && stalls[0].from <= t.due+lead; stalls = stalls[1:] {
			stallEnd = max(stallEnd, stalls[0].to)
		}
		calm := len(noise.during(t.due, t.due+lead))+len(noise.during(t.due+fastest-lead, t.due+fastest+lead/2)) == 0
		if !calm {
			disturbed++
		}
		switch {
		case t.due < stallEnd && (!t.excluded || t.lag < maxLag):
			inStall = append(inStall, t)
		case calm && !t.excluded:
			quiet = append(quiet, t)
		}
	}
	kept, among := len(quiet), len(all)-len(inStall)
	if among < len(inStall) { // the others are too few to go by
		kept, among = len(all)-disturbed, len(all)
	}
	for i, t := range inStall {
		if i*kept%among < kept {
			quiet = append(quiet, t)
		}
	}
	return quiet, disturbed
}
