package latencytext

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// Answers returns a section with one sentence and one table for each of the three questions of a capacity review. The
// first table has a row for each of s.Capacity. If the sweep has two Series, a section with the job's table follows it.
func (s Sweep) Answers() []text.Section {
	all := []text.Section{{Title: "Which remedies can we afford?", Lead: []string{s.Affordable()}}}
	for i, series := range s.Series() {
		if i > 0 {
			all = append(all, text.Section{})
		}
		all[i].Rows = s.verdicts(series)
	}
	return append(all, s.provision(), s.breaksFirst())
}

// Affordable says in one sentence which paths meet the SLO at all of the user's rates.
func (s Sweep) Affordable() string {
	var met, others []latency.Capacity
	singular, plural := "meets", "meet"
	for _, c := range s.Capacity {
		switch s.outcome(c) {
		case latency.SLOMet:
			met = append(met, c)
		case latency.SLOMissed:
			others = append(others, c)
		default:
			others, singular, plural = append(others, c), "is known to meet", "are known to meet"
		}
	}
	subject := "Only " + s.list(met)
	switch {
	case met == nil:
		subject = "None"
	case len(s.Capacity) == 1:
		subject = s.list(met)
	case others == nil:
		subject = "All of them"
	case len(others) < len(met):
		subject = "All but " + s.list(others)
	}
	return fmt.Sprintf("%s %s the SLO up to %s.",
		subject, english.PluralWord(max(len(met), 1), singular, plural), perSecond(s.Plan.Sweep.Peak()))
}

// verdicts returns the table of one of s.Series, with the latency of each path at the user's rates and its limit.
func (s Sweep) verdicts(series latency.Series) [][]string {
	slo, header := s.SLO(series), []string{s.Title(series)}
	percentile := slo.Percentile.Title()
	if series == latency.SeriesJob {
		percentile = string(slo.Span) + " " + percentile
	}
	for _, rate := range s.Plan.Sweep.RatesPerS {
		header = append(header, percentile+" at "+perSecond(rate))
	}
	rows := [][]string{append(header, "meets the SLO up to")}
	for _, c := range s.Capacity {
		row := []string{s.Label(c)}
		for _, rate := range s.Plan.Sweep.RatesPerS {
			row = append(row, stepCell(c.Ladder(series), rate, slo))
		}
		rows = append(rows, append(row, s.Limit(c.Ladder(series))))
	}
	return rows
}

// Overloaded is the cell for a rate that a path does not sustain.
const Overloaded = "overloaded"

// stepCell gives the percentile and the verdict at a rate. It names the percentile if another SLO than the usual one
// decides.
func stepCell(l latency.Ladder, rate float64, usual latency.SLO) string {
	step := l.At(rate)
	ns := step.ValueNS
	if step.SLO == usual {
		ns = step.LatencyNS
	}
	value := units.MillisUp(ns) + " ms"
	if step.Outcome == latency.SLOMet && 11*ns > 10*step.SLO.LimitNS { // rounding up could cross the limit
		value = units.Millis(ns, 3) + " ms"
	}
	switch {
	case step.RatePerS == 0:
		return text.Absent
	case step.RatePerS != rate:
		return "not tried"
	case step.Bottleneck.Local() || step.ValueNS == 0 && !step.Overloaded: // the latency is not the path's
		return string(step.Outcome)
	case step.Overloaded: // the latency grows with the length of a round
		return Overloaded
	case step.ValueNS == latency.Never, ns <= step.SLO.LimitNS && step.ValueNS > step.SLO.LimitNS:
		value = units.Percent(step.FailedRatio) + " fail,"
	case step.SLO != usual || step.Span != usual.Span:
		value = fmt.Sprintf("%s %s %s", step.Span, step.SLO.Percentile.Title(), value)
	}
	if step.OnlyWhenQuiet {
		return value + " met when quiet"
	}
	return value + " " + string(step.Outcome)
}

// NoLimit is the limit of a path that has met the SLO for as long as the test could go on. The rate at which it ended
// is the test machine's, and would suggest a ranking of the paths.
const NoLimit = "no limit found"

// Limit formats the highest rate up to which a ladder meets the SLO.
func (s Sweep) Limit(l latency.Ladder) string {
	met, beyond := l.Limit()
	switch found := beyond < len(l) && !l[beyond].Bottleneck.Local(); {
	case len(l) == 0:
		return text.Absent
	case found && (l[beyond].Passing || met < 0 && l[beyond].Outcome != latency.SLOMissed),
		!found && (met < 0 || l[met].RatePerS < s.Plan.Sweep.Peak()):
		return unknown
	case !found:
		return NoLimit
	case met < 0:
		return "less than " + perSecond(l[beyond].RatePerS)
	case beyond > met+2: // several inconclusive steps leave it open
		return units.Rate(l[met].RatePerS) + " to " + perSecond(l[beyond].RatePerS)
	}
	return perSecond(l[met].RatePerS)
}

const unknown = "unknown"

// provision returns what the paths need at the highest of the user's rates. Paths that use a resource in the same way
// share a row, which has the largest of their numbers.
func (s Sweep) provision() text.Section {
	instances := max(s.Plan.Instances, 1)
	rows := [][]string{{"for " + perSecond(s.Plan.Sweep.Peak()), "each instance", fmt.Sprint("all ", instances)}}
	addPools := func(name func(latency.Capacity) string, size func(latency.Capacity) int) {
		for _, g := range s.groups(name) {
			if n := largest(g.paths, size); n > 0 {
				rows = append(rows, []string{g.text, units.Int(int64(n)), units.Int(int64(n * instances))})
			}
		}
	}
	addTotals := func(name func(latency.Capacity) string, value func(latency.Capacity) float64,
		format func(float64) string,
	) {
		for _, g := range s.groups(name) {
			if x := largest(g.paths, value); x > 0 {
				rows = append(rows, []string{g.text, "", format(x)})
			}
		}
	}
	addPools(s.lockPoolName, lockPool)
	addPools(qualified(s, "database connections", func(c latency.Capacity) bool { return c.HoldsTransaction }),
		func(c latency.Capacity) int { return c.LedgerPool.Size })
	addPools(func(latency.Capacity) string {
		return fmt.Sprintf("database connections, if held during a %s of %s", s.work(), units.Lease(s.Plan.HoldNS))
	}, heldPool)
	addTotals(qualified(s, "commits a second", func(c latency.Capacity) int { return c.Commits }),
		func(c latency.Capacity) float64 { return c.CommitsPerS }, units.Rate)
	addTotals(qualified(s, "Redis CPU, of one core", func(c latency.Capacity) results.Role { return c.Redis }),
		func(c latency.Capacity) float64 { return c.RedisCPURatio }, cpu)
	if instances == 1 {
		rows[0][2] = "needed"
		for i, row := range rows {
			rows[i] = slices.Delete(row, 1, 2)
		}
	}
	if len(rows) == 1 {
		return text.Section{Title: provisionTitle, Lead: []string{"The test could not tell."}}
	}
	return text.Section{Title: provisionTitle, Lead: []string{s.poolAdvice()}, Rows: rows}
}

const provisionTitle = "What must we provision?"

func lockPool(c latency.Capacity) int { return c.LockPool.Size }
func heldPool(c latency.Capacity) int { return c.HeldLedgerPool.Size }

// work names what the service does while it holds a lock.
func (s Sweep) work() string { return cmp.Or(s.Work, "payment") }

// cpu formats a share of one core as a whole percentage of at least 1.
func cpu(ratio float64) string { return fmt.Sprintf("%.0f %%", max(100*ratio, 1)) }

// qualified returns a function that names the row of a path. The paths that differ from the first in a property are
// listed after the name.
func qualified[T comparable](s Sweep, name string, property func(latency.Capacity) T) func(latency.Capacity) string {
	return func(c latency.Capacity) string {
		if property(c) == property(s.Capacity[0]) {
			return name
		}
		alike := s.where(func(other latency.Capacity) bool { return property(other) == property(c) })
		return name + " with " + text.List(s.names(alike), "or")
	}
}

func (s Sweep) lockPoolName(c latency.Capacity) string {
	name := "Redis connections"
	if s.Plan.Shards > 1 {
		name += " to each shard"
	}
	switch {
	case c.Redis != results.RolePrimary:
		return "connections for " + s.Name(c)
	case c.WaitsForReplicas:
		return name + " with WAIT"
	}
	return name
}

// poolAdvice says in one sentence what to change about the service's connections to Redis.
func (s Sweep) poolAdvice() string {
	given := s.Plan.Pool
	need := func(waits bool) int {
		return largest(s.where(func(c latency.Capacity) bool {
			return c.Redis == results.RolePrimary && c.WaitsForReplicas == waits
		}), lockPool)
	}
	var ofPool, other latency.Step // misses at the user's rates
	for _, c := range s.Capacity {
		switch outcome, step := analysis.Verdict(c, s.Plan.Sweep.RatesPerS); {
		case step.Bottleneck == latency.BottleneckPool:
			ofPool = step
		case outcome == latency.SLOMissed && step.Bottleneck != latency.BottleneckBlocked:
			other = step
		}
	}
	switch plain, wait := need(false), need(true); {
	case other.Bottleneck != "" && ofPool.Bottleneck == "":
		return "A larger pool does not help where the SLO is missed because of " + cause(other) + "."
	case slices.ContainsFunc(s.Capacity, blocksConnection):
		return "If we use WAIT, it needs a pool of its own, and must be sent on the same connection as its SET."
	case given > 0 && plain > given:
		return fmt.Sprintf("The Redis pool of each instance should grow from %d to %d connections.", given, plain)
	case given > 0 && wait > given:
		return fmt.Sprintf("If we use WAIT, the Redis pool of each instance should grow from %d to %d connections.",
			given, wait)
	case ofPool.Bottleneck != "":
		return "The Redis pool is too small, but the test could not tell which size is enough."
	case given > 0 && plain > 0:
		return fmt.Sprintf("A Redis pool of %d is enough for the locks of an instance.", given)
	}
	return "The remedies need the following, on top of the service's other work."
}

// A limit is what ends the ladders of some paths.
type limit struct {
	when  string
	step  latency.Step
	paths []latency.Capacity
}

// limits returns the limits that were found, the lowest first. For the other ladders, it returns the lowest rate up to
// which one has met the SLO and what has ended it, or else a limit without paths.
func (s Sweep) limits() (found []limit, untested limit) {
	for _, series := range s.Series() {
		for _, c := range s.Capacity {
			l := c.Ladder(series)
			met, beyond := l.Limit()
			next := limit{paths: []latency.Capacity{c}}
			if beyond < len(l) {
				next.step = l[beyond]
			}
			switch {
			case s.Limit(l) == NoLimit:
				next.when, next.step.RatePerS = "above "+perSecond(l[met].RatePerS), l[met].RatePerS
				if untested.paths == nil || next.step.RatePerS < untested.step.RatePerS {
					untested = next
				}
				continue
			case s.Limit(l) == unknown && !next.step.Passing, beyond == len(l), next.step.Bottleneck.Local():
				continue
			case next.step.Passing:
				next.when = "now and then, at any rate"
			case met < 0:
				next.when = "already at " + perSecond(next.step.RatePerS)
			case beyond > met+2:
				next.when = "somewhere from " + s.Limit(l)
			default:
				next.when = "above " + perSecond(l[met].RatePerS)
			}
			same := func(l limit) bool { return l.when == next.when && cause(l.step) == cause(next.step) }
			if i := slices.IndexFunc(found, same); i < 0 {
				found = append(found, next)
			} else if !slices.ContainsFunc(found[i].paths, func(p latency.Capacity) bool { return p.Name == c.Name }) {
				found[i].paths = append(found[i].paths, c)
			}
		}
	}
	slices.SortStableFunc(found, func(a, b limit) int { return cmp.Compare(a.step.RatePerS, b.step.RatePerS) })
	return found, untested
}

// breaksFirst returns the limits of the rate, followed by those of the replica and of the pool to the database.
func (s Sweep) breaksFirst() text.Section {
	rows := [][]string{{"when", "what happens"}}
	found, untested := s.limits()
	for _, l := range found {
		rows = append(rows, []string{l.when, s.list(l.paths) + " can miss the SLO because of " + cause(l.step)})
	}
	rows = append(rows, s.replicaRows()...)
	if size := largest(s.Capacity, heldPool); size > 0 {
		rows = append(rows, []string{
			fmt.Sprintf("above %s for the average %s", units.Lease(s.Plan.HoldNS), s.work()),
			fmt.Sprintf("%s database connections may be too few, if they are held meanwhile", units.Int(int64(size))),
		})
	}
	if untested.paths != nil {
		reason := text.JoinNonEmpty(", because of ", "not every remedy was tested", cause(untested.step))
		rows = append(rows, []string{untested.when, reason})
	}
	commits := largest(s.Capacity, func(c latency.Capacity) float64 { return c.CommitsPerS })
	if commits > 0 && !s.Plan.External() {
		rows = append(rows, []string{"at an unknown rate", "the database, which was not tested, reaches its limit"})
	}
	sentence := "The test found no limit."
	switch {
	case len(found) > 0:
		sentence = "The first limit found is " + cause(found[0].step) + ", with " + s.list(found[0].paths) + "."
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

// replicaRows returns the rows of breaksFirst about the locks that wait for replicas.
func (s Sweep) replicaRows() (rows [][]string) {
	var own latency.Capacity // a path that sends lockcost's own WAIT, on a shared connection if there is one
	for _, c := range s.waiting() {
		if c.WaitTimeoutNS > 0 && !own.Shared {
			own = c
		}
		if lag := LagLimit(c); lag != "" && s.outcome(c) != latency.SLOMissed {
			then := "can miss the SLO"
			if met, beyond := c.Lag.Limit(); beyond == len(c.Lag) || beyond > met+2 || c.Lag[beyond].Bottleneck.Local() {
				then = "is not known to meet the SLO"
			}
			rows = append(rows, []string{
				fmt.Sprintf("above %s of replica lag (%s today)", lag, lagOf(c.Lag[0])),
				fmt.Sprintf("%s %s at %s", s.Name(c), then, perSecond(c.Lag[0].RatePerS)),
			})
		} else if ns := s.spareLag(c); ns > 0 {
			rows = append(rows, []string{
				"above " + units.MillisDown(ns) + " ms of further replica lag (computed)",
				s.Name(c) + " can miss the SLO, even with the advised pool",
			})
		}
	}
	if own.Name == "" || s.Library {
		return rows
	}
	when, then := "without a replica", "WAIT grants no lock"
	if n := s.Plan.WaitReplicas; n > 1 {
		when = fmt.Sprintf("with fewer than %d replicas", n)
	}
	if !own.Shared {
		return append(rows, []string{when, then},
			[]string{"on the shared connection of Lettuce or ioredis", "WAIT is slower than on the pool that was measured"})
	}
	others := "all other commands wait behind it"
	if step := own.Lock.At(s.Plan.Sweep.Peak()); step.PlainP99NS > 0 && !step.Bottleneck.Local() && !step.Overloaded {
		others += fmt.Sprintf(", and take %s ms at P99 at %s", units.MillisUp(step.PlainP99NS), perSecond(step.RatePerS))
	}
	return append(rows, []string{"with WAIT on the shared connection", others},
		[]string{when, then + ", and blocks a shared connection for " + units.Lease(own.WaitTimeoutNS) + " each time"})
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
