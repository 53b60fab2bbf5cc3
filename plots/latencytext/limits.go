package latencytext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/units"
)

// A Limit is what a ladder shows about the highest rate at which its path meets the SLO.
type Limit struct {
	Text    string  // completes the words "meets the SLO up to"
	MetPerS float64 // the highest rate that has met the SLO, or 0
	// NotFound means that the SLO was met as far as the test could go. That rate is the test machine's and would
	// suggest a ranking, so Text has it only beside the rate of another path, which would otherwise look worse.
	NotFound bool

	capped bool         // the ladder has ended at the highest rate that the sweep was allowed to try
	when   string       // the rates that are beyond the limit, or "" if nothing is known about them
	end    latency.Step // the step whose bottleneck has ended the ladder, if any
}

// Limit returns the limit of one of the sweep's ladders of rates.
func (s Sweep) Limit(ladder latency.Ladder) Limit {
	l := s.limitAlone(ladder)
	if found, _ := s.limits(); l.NotFound && len(found) == 0 && !s.capped() {
		l.Text = "no limit found"
	}
	return l
}

// capped reports whether the sweep's highest allowed rate has kept it from finding some limit.
func (s Sweep) capped() bool {
	return slices.ContainsFunc(s.Series(), func(series latency.Series) bool {
		return len(s.where(func(c latency.Capacity) bool { return s.limitAlone(c.Ladder(series)).capped })) > 0
	})
}

// limitAlone is Limit without regard to the other ladders.
func (s Sweep) limitAlone(ladder latency.Ladder) Limit {
	l := Limit{Text: "unknown"}
	met, beyond := ladder.Limit()
	if met >= 0 {
		l.MetPerS = ladder[met].RatePerS
	}
	if beyond < len(ladder) {
		l.end = ladder[beyond]
	}
	low, high := perSecond(l.MetPerS), perSecond(l.end.RatePerS)
	if met >= 0 {
		l.Text = "at least " + low
	}
	switch found := beyond < len(ladder) && !l.end.Bottleneck.Local(); {
	case len(ladder) == 0:
		l.Text = text.Absent
	case !found && l.MetPerS >= s.Plan.Sweep.Peak():
		l.when, l.NotFound = "above "+low, true
		l.capped = beyond == len(ladder) && ladder[beyond-1].RatePerS >= s.Plan.Sweep.MaxRatePerS
	case found && l.end.Transient:
		l.when = "now and then, at any rate"
	case !found, met < 0 && l.end.Outcome != latency.SLOMissed: // nothing is known about higher rates
	case met < 0:
		l.Text, l.when = "less than "+high, "already at "+high
	case beyond > met+2: // several inconclusive steps leave it open
		l.Text = units.Rate(l.MetPerS) + " to " + high
		l.when = "somewhere from " + l.Text
	default:
		l.Text, l.when = low, "above "+low
	}
	return l
}

// rate returns the first rate that l.when names, or if it names none, that at which the ladder has ended.
func (l Limit) rate() float64 {
	if l.MetPerS == 0 || l.end.Transient {
		return l.end.RatePerS
	}
	return l.MetPerS
}

// A sharedLimit is a limit with the paths that have it.
type sharedLimit struct {
	Limit
	paths []latency.Capacity
}

// limits returns the limits that were found, the lowest first, and the lowest of those that are NotFound for another
// reason than the cap, if any.
func (s Sweep) limits() (found []sharedLimit, untested Limit) {
	for _, series := range s.Series() {
		for _, c := range s.Capacity {
			limit := s.limitAlone(c.Ladder(series))
			same := func(l sharedLimit) bool {
				return l.when == limit.when && s.because(l.paths[0], l.end) == s.because(c, limit.end)
			}
			switch i := slices.IndexFunc(found, same); {
			case limit.NotFound && !limit.capped && (!untested.NotFound || limit.MetPerS < untested.MetPerS):
				untested = limit
			case limit.NotFound, limit.when == "":
			case i < 0:
				found = append(found, sharedLimit{limit, []latency.Capacity{c}})
			case !slices.ContainsFunc(found[i].paths, func(p latency.Capacity) bool { return p.Name == c.Name }):
				found[i].paths = append(found[i].paths, c)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b sharedLimit) int {
		order := cmp.Or(cmp.Compare(a.rate(), b.rate()), cmp.Compare(a.end.RatePerS, b.end.RatePerS))
		switch {
		case order != 0 || a.end.Transient == b.end.Transient:
			return order
		case a.end.Transient: // at the same rate, a limit that lasts is the worse news
			return 1
		}
		return -1
	})
	return found, untested
}

// BreaksFirst returns the limits of the rate, followed by those of the replica and of the test, and by any rows with
// a fault and what happens in it.
func (s Sweep) BreaksFirst(faults ...[]string) text.Section {
	rows := [][]string{{"when", "what happens"}}
	found, untested := s.limits()
	for _, l := range found {
		rows = append(rows, []string{l.when, s.list(l.paths) + " can miss the SLO" + s.because(l.paths[0], l.end)})
	}
	if s.Review && hasBothStates(s.Record) { // a sweep says this in its caveats, with the flags
		rows = append(rows, []string{AfterReconnection + " (Redis before 8.12; always on Valkey 8.1+)",
			"WAIT is as slow as shown, if little else writes"})
	}
	for _, g := range s.groups(func(c latency.Capacity) string { return strings.Join(s.lagRow(c, ""), "") }) {
		subject := s.join(g.paths, "or")
		if len(g.paths) > 1 && len(g.paths) == len(s.waiting()) {
			subject = "WAIT"
		}
		rows = append(rows, s.lagRow(g.paths[0], subject))
	}
	rows = append(rows, s.replicaRows()...)
	if untested.NotFound {
		reason := text.JoinNonEmpty(", because of ", "not every remedy was tested", cause(untested.end))
		rows = append(rows, []string{untested.when, reason})
	}
	if s.capped() {
		reason := "not tested; a higher --max-rate would go on"
		if s.Review {
			reason = "not tested"
		}
		rows = append(rows, []string{"above " + perSecond(s.Plan.Sweep.MaxRatePerS), reason})
	}
	commits := largest(s.Capacity, func(c latency.Capacity) float64 { return c.CommitsPerS })
	if commits > 0 && !s.Plan.External() {
		rows = append(rows, []string{"at an unknown rate", "the untested database reaches its limit"})
	}
	rows = append(rows, faults...)
	sentence := "The test found no limit."
	switch {
	case len(found) > 0:
		sentence = "The first limit found is " + cause(found[0].end) + ", with " + s.list(found[0].paths) + "."
	case slices.ContainsFunc(s.Capacity, func(c latency.Capacity) bool { return s.outcome(c) != latency.SLOMet }):
		sentence = "The test could not tell."
	case len(s.waiting()) > 0:
		sentence = "The test found no limit of the rate, but WAIT depends on the replica."
	}
	if len(rows) == 1 {
		rows = nil
	}
	return text.Section{Title: "What breaks first?", Lead: []string{sentence}, Rows: rows}
}

// lagRow says how much lag a lock can take, which it calls subject. It returns nil if that is unknown.
func (s Sweep) lagRow(c latency.Capacity, subject string) []string {
	switch lag, spare := LagLimit(c), s.spareLag(c); {
	case !c.WaitsForReplicas || c.LockOf != c.Name:
	case lag != "" && s.outcome(c) != latency.SLOMissed:
		then := " can miss the SLO at "
		if met, beyond := c.Lag.Limit(); beyond == len(c.Lag) || beyond > met+2 || c.Lag[beyond].Bottleneck.Local() {
			then = " is not known to meet the SLO at "
		}
		return []string{fmt.Sprintf("above %s of replica lag (%s today)", lag, lagOf(c.Lag[0])),
			subject + then + perSecond(c.Lag[0].RatePerS)}
	case spare > 0:
		return []string{"above " + units.MillisDown(spare) + " ms of further replica lag (computed)",
			subject + " can miss the SLO, even with the advised pool"}
	}
	return nil
}

// replicaRows returns the rows of BreaksFirst about what lockcost's own WAIT does to others, and without a replica.
func (s Sweep) replicaRows() [][]string {
	paths := slices.DeleteFunc(s.waiting(), func(c latency.Capacity) bool { return c.WaitTimeoutNS == 0 })
	if len(paths) == 0 || s.Library {
		return nil
	}
	when, then := "without a replica", "WAIT grants no lock"
	if n := s.Plan.WaitReplicas; n > 1 {
		when = fmt.Sprintf("with fewer than %d replicas", n)
	}
	shared := slices.IndexFunc(paths, blocksConnection)
	if shared < 0 {
		return [][]string{{when, then}}
	}
	own := paths[shared]
	others := "all other commands wait behind it"
	if step := own.Lock.At(s.Plan.Sweep.Peak()); step.PlainP99NS > 0 && !step.Bottleneck.Local() && !step.Overloaded {
		others += fmt.Sprintf(", and take %s ms at P99 at %s", units.MillisUp(step.PlainP99NS), perSecond(step.RatePerS))
	}
	return [][]string{{"with WAIT on the shared connection", others},
		{when, then + ", and blocks a shared connection for " + units.Lease(own.WaitTimeoutNS) + " each time"}}
}

// LagLimit formats the longest lag of the replica at which a path was seen to meet the SLO, or returns "" if there is
// none.
func LagLimit(c latency.Capacity) string {
	if met, _ := c.Lag.Limit(); met >= 0 {
		return lagOf(c.Lag[met])
	}
	return ""
}

func lagOf(step latency.Step) string { return fmt.Sprintf("%g ms", float64(step.ReplicaRTTNS)/1e6) }

// spareLag returns how many nanoseconds WAIT on a pool is from missing an SLO, if the sweep could not delay the
// replica. Otherwise, the result is not positive.
func (s Sweep) spareLag(c latency.Capacity) int64 {
	today, spare := c.Lock.At(s.Plan.Sweep.Peak()), c.WaitTimeoutNS
	if c.Lag != nil || c.Shared || today.Outcome != latency.SLOMet || today.Interval == nil {
		return 0
	}
	for _, check := range append([]latency.SLOCheck{today.SLOCheck}, today.Others...) {
		spare = min(spare, min(check.SLO.LimitNS, c.WaitTimeoutNS)-check.Interval.HighNS)
	}
	return spare
}

// causes has the names of the bottlenecks in a sentence, unless those are their values.
var causes = map[latency.Bottleneck]string{
	latency.BottleneckDriver:       "the test machine",
	latency.BottleneckNoise:        "the test machine",
	latency.BottleneckMachine:      "the test machine",
	latency.BottleneckBudget:       "lockcost's pool",
	latency.BottleneckPool:         "the pool",
	latency.BottleneckBlocked:      "the blocked connection",
	latency.BottleneckLockCPU:      "Redis's CPU",
	latency.BottleneckLock:         "the lock server",
	latency.BottleneckReplica:      "the replica",
	latency.BottleneckLedger:       "the database",
	latency.BottleneckServerStalls: "Redis's stalls",
	latency.BottleneckStalls:       "latency spikes",
	latency.BottleneckLatency:      "the round-trip time",
}

// cause names the bottleneck of a step, or returns "" if it has none.
func cause(step latency.Step) string {
	if step.Bottleneck.Local() && step.Disturbance == latency.Throttling {
		return "the test's CPU quota"
	}
	return cmp.Or(causes[step.Bottleneck], string(step.Bottleneck))
}
