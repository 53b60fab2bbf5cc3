package latencytext

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// Affordable says which paths meet the SLO at the user's rates, and why the others do not.
func (s Sweep) Affordable() string {
	return text.JoinNonEmpty(" ",
		s.Verdicts(latency.SLOMissed), s.Verdicts(latency.SLOInconclusive), s.Verdicts(latency.SLOMet))
}

// Verdicts describes the paths whose worst outcome at the user's rates is the given one, or returns "" if there are
// none.
func (s Sweep) Verdicts(outcome latency.SLOOutcome) string {
	var sentences []string
	for _, g := range s.groups(func(c latency.Capacity) string {
		switch worst, step := analysis.Verdict(c, s.Plan.Sweep.RatesPerS); {
		case worst == "" && outcome == latency.SLOInconclusive && c.LockOf == "" && !s.Plan.External():
			return "without a sweep of the real database."
		case worst != outcome:
			return ""
		case worst == latency.SLOMet:
			return "the SLO at " + perSecond(s.Plan.Sweep.Peak()) + "."
		case worst == latency.SLOMissed:
			return fmt.Sprintf("the SLO at %s because of %s%s.",
				perSecond(step.RatePerS), cause(step.Bottleneck), s.cure(c, step))
		case step.RatePerS == 0:
			return "because not every rate was measured."
		default:
			return "at " + perSecond(step.RatePerS) + ".\n" + s.whatDecides(step)
		}
	}) {
		verbs := map[latency.SLOOutcome][2]string{
			latency.SLOMet: {"meets", "meet"}, latency.SLOMissed: {"misses", "miss"},
			latency.SLOInconclusive: {"is inconclusive", "are inconclusive"},
		}[outcome]
		finding, advice, _ := strings.Cut(g.text, "\n")
		sentences = slices.DeleteFunc(sentences, func(said string) bool { return said == advice })
		sentences = append(sentences, s.subject(g.names, verbs[0], verbs[1])+" "+finding, advice)
	}
	for _, slo := range s.Plan.Sweep.SLOs {
		if outcome == latency.SLOInconclusive && slo.Span == latency.SpanJob && !s.Plan.External() {
			sentences = append(sentences, "The SLO "+slo.String()+" is inconclusive without a sweep of the real database.")
		}
	}
	if outcome == latency.SLOInconclusive && len(s.Plan.NotRun) > 0 {
		sentences = append(sentences, whatDecides(latency.SLOCheck{Doubt: latency.DoubtNotRun}))
	}
	return text.JoinNonEmpty(" ", sentences...)
}

// cure says what a pool that has missed the SLO needs, or returns "" for another bottleneck.
func (s Sweep) cure(c latency.Capacity, step latency.Step) string {
	if step.Bottleneck != latency.BottleneckPool || c.LockPool.Size == 0 {
		return ""
	}
	peak := s.Plan.Sweep.Peak()
	if useNS := int64(1e9 * c.LockPool.Busy * float64(s.Plan.Pools(c.SweptPath)) / peak); useNS > step.SLO.LimitNS {
		return ", and may miss it with any pool, since Redis takes " + units.Duration(useNS) + " to acquire and release"
	}
	return fmt.Sprintf(", which should have %d* connections in each instance%s for %s",
		c.LockPool.Size, s.toEachShard(), perSecond(peak))
}

func (s Sweep) toEachShard() string {
	if s.Plan.Shards > 1 {
		return " to each shard"
	}
	return ""
}

func (s Sweep) whatDecides(step latency.Step) string {
	switch {
	case step.Bottleneck == latency.BottleneckServerStalls:
		return "Redis's stalls can break the SLO, and chance decides which path meets them."
	case step.Bottleneck == latency.BottleneckBudget:
		return "lockcost's own connections were the limit; a higher --max-connections would decide."
	case step.Doubt == latency.DoubtHeadroom:
		return "The test machine was the limit; a sweep of the real servers would decide."
	}
	if s.Names != nil { // its readers do not know the flags
		return "A longer test on an idle machine would decide."
	}
	return whatDecides(step.SLOCheck)
}

// A pathGroup has the names of the paths about which the same is to be said.
type pathGroup struct {
	text  string
	names []string
}

// groups groups the paths by a text about each. It leaves out those whose text is "".
func (s Sweep) groups(about func(latency.Capacity) string) (all []pathGroup) {
	for _, c := range s.Capacity {
		text := about(c)
		if i := slices.IndexFunc(all, func(g pathGroup) bool { return g.text == text }); i >= 0 {
			all[i].names = append(all[i].names, s.Name(c.Name))
		} else if text != "" {
			all = append(all, pathGroup{text, []string{s.Name(c.Name)}})
		}
	}
	return all
}

// subject returns the beginning of a sentence about some paths, with the form of the verb that suits their number.
func (s Sweep) subject(names []string, singular, plural string) string {
	if len(names) > 2 && len(names) == len(s.Capacity) {
		return "All of them " + plural
	}
	subject := text.List(names, "and")
	if s.Names != nil {
		subject = text.Capitalize(subject)
	}
	return subject + " " + english.PluralWord(len(names), singular, plural)
}

// Stalls describes the stalls of Redis that were longer than an SLO allows, or returns "" if there were none. Those at
// the user's rates come first.
func (s Sweep) Stalls() string {
	var worst, longest latency.Step
	for _, c := range s.Capacity {
		for _, step := range slices.Concat(c.Lock, c.Job) {
			switch given := slices.Contains(s.Plan.Sweep.RatesPerS, step.RatePerS); {
			case step.Stalls.LongestNS() <= step.SLO.LimitNS || step.Bottleneck != "" && !step.Passing,
				step.Bottleneck == latency.BottleneckReplica:
			case step.Outcome == latency.SLOMet && step.Stalls.LongestNS() < int64(notablePause):
			case given && step.Stalls.Ratio() > worst.Stalls.Ratio():
				worst = step
			case step.Stalls.LongestNS() > longest.Stalls.LongestNS():
				longest = step
			}
		}
	}
	if seen := worst.Stalls; seen.LengthsNS != nil {
		long := slices.DeleteFunc(slices.Clone(seen.LengthsNS), func(ns int64) bool { return ns <= worst.SLO.LimitNS })
		return fmt.Sprintf("Redis stalled at least %s in %.0f s, for up to %s ms, for all its clients. No lock avoids "+
			"that; look for the cause with SLOWLOG GET and LATENCY DOCTOR.",
			howOften(len(long)), float64(seen.WatchedNS)/1e9, units.MillisUp(seen.LongestNS()))
	}
	if ns := longest.Stalls.LongestNS(); ns > int64(notablePause) && s.Plan.External() {
		return fmt.Sprintf("At %s, Redis stalled for %s ms; more --rounds would show whether it does at the given rates too.",
			perSecond(longest.RatePerS), units.MillisUp(ns))
	}
	return ""
}

// BreaksFirst says what gives out first: whatever misses the SLO at the user's rates, then the replica, and then what
// limits a higher rate.
func (s Sweep) BreaksFirst() string {
	rate, lag := s.rateLimit(), ""
	for _, c := range s.waiting() {
		if outcome, _ := analysis.Verdict(c, s.Plan.Sweep.RatesPerS[:1]); outcome != latency.SLOMissed {
			lag = text.JoinNonEmpty(" ", lag, s.LagLimit(c))
		}
	}
	if lag == "" || s.Verdicts(latency.SLOMissed) != "" {
		return text.JoinNonEmpty(" ", rate, lag)
	}
	return "With WAIT, the weak point is the replica. " + lag + " " + rate
}

// rateLimit names the lowest limit that any path has reached, or else the rate up to which all have met the SLO.
func (s Sweep) rateLimit() string {
	first, safe := latency.Step{}, math.Inf(1)
	var names []string
	for _, c := range s.Capacity {
		for _, series := range s.Series() {
			l := c.Ladder(series)
			met, beyond := l.Limit()
			if met >= 0 {
				safe = min(safe, l[met].RatePerS)
			} else if len(l) > 0 {
				safe = 0
			}
			switch {
			case beyond == len(l) || l[beyond].Bottleneck.Local():
			case names == nil || l[beyond].RatePerS < first.RatePerS:
				first, names = l[beyond], []string{s.Name(c.Name)}
			case l[beyond].RatePerS == first.RatePerS && l[beyond].Bottleneck == first.Bottleneck:
				names = slices.Compact(append(names, s.Name(c.Name)))
			}
		}
	}
	whose := " with " + text.List(names, "and")
	if len(names) == len(s.Capacity) {
		whose = ""
	}
	switch peak := s.Plan.Sweep.Peak(); {
	case names != nil && first.Passing:
		return fmt.Sprintf("The SLO fails first because of %s%s, which sets no limit on the rate.",
			cause(first.Bottleneck), whose)
	case names != nil && first.RatePerS <= peak:
		rates := s.Plan.Sweep.RatesPerS
		given, _ := slices.BinarySearch(rates, first.RatePerS)
		return fmt.Sprintf("The first limit is %s%s, which misses the SLO at %s.",
			cause(first.Bottleneck), whose, perSecond(rates[given]))
	case safe < peak || math.IsInf(safe, 1):
		return "The test did not find the highest rate of every remedy."
	case names != nil:
		return fmt.Sprintf("All remedies meet the SLO up to at least %s. The first limit found is %s%s, at %s.",
			perSecond(safe), cause(first.Bottleneck), whose, perSecond(first.RatePerS))
	}
	return "All remedies meet the SLO up to at least " + perSecond(safe) + ", and the test did not reach their limits."
}

// waiting returns the locks that wait for replicas.
func (s Sweep) waiting() []latency.Capacity {
	return slices.DeleteFunc(slices.Clone(s.Capacity), func(c latency.Capacity) bool {
		return !c.WaitsForReplicas || c.LockOf != c.Name
	})
}

// LagLimit says in one sentence up to which lag of the replica a path meets the SLO.
func (s Sweep) LagLimit(c latency.Capacity) string {
	name := []string{s.Name(c.Name)}
	met, _ := c.Lag.Limit()
	missed := slices.IndexFunc(c.Lag, func(step latency.Step) bool { return step.Outcome == latency.SLOMissed })
	lag := func(i int) string { return fmt.Sprintf("%g ms", float64(c.Lag[i].ReplicaRTTNS)/1e6) }
	switch today := c.Lock.At(s.Plan.Sweep.Peak()); {
	case missed == 0:
		return s.subject(name, "misses", "") + " the SLO without any further lag."
	case met >= 0 && missed > 0:
		return fmt.Sprintf("%s the SLO at %s up to a replica lag of %s, and misses it at %s.",
			s.subject(name, "meets", ""), perSecond(c.Lag[0].RatePerS), lag(met), lag(missed))
	case met >= 0:
		return fmt.Sprintf("%s the SLO at %s up to a replica lag of at least %s.",
			s.subject(name, "meets", ""), perSecond(c.Lag[0].RatePerS), lag(met))
	case missed > 0:
		return fmt.Sprintf("%s known to meet the SLO at %s with any replica lag, and misses it at %s.",
			s.subject(name, "is not", ""), perSecond(c.Lag[0].RatePerS), lag(missed))
	case blocksConnection(c):
		return s.subject(name, "blocks", "") + " its connection for as long as the replica lags."
	case today.Outcome == latency.SLOMet && today.Interval != nil && c.WaitTimeoutNS > 0:
		spare := c.WaitTimeoutNS
		for _, check := range append([]latency.SLOCheck{today.SLOCheck}, today.Others...) {
			spare = min(spare, min(check.SLO.LimitNS, c.WaitTimeoutNS)-check.Interval.HighNS)
		}
		if spare > 0 {
			return fmt.Sprintf("%s as much longer as the replica lags, and with the advised pool has %s ms* to spare.",
				s.subject(name, "takes", ""), units.MillisDown(spare))
		}
	}
	return s.subject(name, "takes", "") + " as much longer as the replica lags."
}

// WithoutReplica says what becomes of lockcost's own WAIT if no replica answers, or returns "" if no path sends it.
func (s Sweep) WithoutReplica() string {
	subject := "Without a replica"
	if n := s.Plan.WaitReplicas; n > 1 {
		subject = fmt.Sprintf("With fewer than %d replicas", n)
	}
	own := slices.DeleteFunc(s.waiting(), func(c latency.Capacity) bool { return c.WaitTimeoutNS == 0 })
	switch i := slices.IndexFunc(own, blocksConnection); {
	case i >= 0:
		return fmt.Sprintf("%s %s, no lock is granted, and each attempt blocks them all for %s.",
			s.otherCommands(own[i]), subject, units.Lease(own[i].WaitTimeoutNS))
	case len(own) > 0:
		return subject + ", " + s.Name(own[0].Name) + " grants no lock."
	}
	return ""
}

// PoolTerms says under which conditions the advised pools are enough, or returns "" if there are none.
func (s Sweep) PoolTerms() string {
	if !slices.ContainsFunc(s.Capacity, func(c latency.Capacity) bool { return c.LockPool.Size+c.LedgerPool.Size > 0 }) {
		return ""
	}
	terms := "Callers must wait for a free connection, and idle ones must stay open."
	var shortest int64
	for _, c := range s.waiting() {
		if c.PoolLagNS > 0 {
			shortest = min(c.PoolLagNS, cmp.Or(shortest, c.PoolLagNS))
		}
	}
	if shortest > 0 {
		terms += fmt.Sprintf(" The advised pool for WAIT has room for %s of %s ms.",
			s.lagName(), units.MillisDown(shortest))
	}
	return terms
}

// lagName names a computed lag. That of the user's own replica is unknown, and comes on top.
func (s Sweep) lagName() string {
	if s.Plan.External() {
		return "a further replica lag"
	}
	return "a replica lag"
}

// Caveats returns a sentence for each thing that has disturbed or limited this sweep.
func (s Sweep) Caveats() (notes []string) {
	if s.CutShort != "" {
		notes = append(notes, s.CutShort+".")
	}
	return text.NonEmpty(slices.Concat(notes, []string{s.failures(), s.Noise(), s.onlyWhenQuiet()},
		serverNotes(s.Environment), text.Clients(s.Environment)))
}

// failures says which paths had operations that failed at the user's rates although they have not missed the SLO, or
// returns "" if none had.
func (s Sweep) failures() string {
	var shares []string
	for _, c := range s.Capacity {
		var worst latency.Step
		for _, step := range slices.Concat(c.Lock, c.Job) {
			given := slices.Contains(s.Plan.Sweep.RatesPerS, step.RatePerS)
			if given && step.Outcome != latency.SLOMissed && step.FailedRatio > worst.FailedRatio {
				worst = step
			}
		}
		if worst.FailedRatio > 0 {
			shares = append(shares,
				fmt.Sprintf("%s with %s at %s", units.Percent(worst.FailedRatio), s.Name(c.Name), perSecond(worst.RatePerS)))
		}
	}
	if shares == nil {
		return ""
	}
	return "Some operations failed: " + text.List(shares, "and") + "."
}

// onlyWhenQuiet names the paths whose pass at one of the user's rates depends on the moments that were left out, or
// returns "" if there are none.
func (s Sweep) onlyWhenQuiet() string {
	var names []string
	for _, c := range s.Capacity {
		if slices.ContainsFunc(s.Plan.Sweep.RatesPerS, func(rate float64) bool {
			return c.Lock.At(rate).OnlyWhenQuiet || c.Job.At(rate).OnlyWhenQuiet
		}) {
			names = append(names, s.Name(c.Name))
		}
	}
	if names == nil {
		return ""
	}
	return s.subject(names, "meets", "meet") + " the SLO only without the disturbed moments."
}

// background returns what explains the table, but changes no decision.
func (s Sweep) background() (notes []string) {
	for _, c := range s.waiting() {
		if c.BusyWithoutReplica == 0 {
			continue
		}
		note := fmt.Sprintf("If every WAIT timed out, %s would keep %s connections of each instance%s busy.",
			s.Name(c.Name), units.Rounded(c.BusyWithoutReplica), s.toEachShard())
		if c.PoolsRunOutNS > max(s.Plan.Networks[0].ReplicaRTTNS, 1) {
			note += " The pools that were tested run out at " + s.lagName() + " of " +
				units.MillisDown(c.PoolsRunOutNS) + " ms."
		}
		notes = append(notes, note)
	}
	for _, g := range s.groups(func(c latency.Capacity) string {
		if c.LockOf == c.Name || len(c.Lock) == 0 {
			return ""
		}
		return s.Name(c.LockOf)
	}) {
		notes = append(notes, s.subject(g.names, "takes", "take")+" the same lock as "+g.text+".")
	}
	if !s.Plan.External() && s.Plan.Effect == latency.EffectCharge {
		note := "The database's limit needs a sweep of the real servers. The table has the fastest job's time there."
		if !s.Plan.SyncsLedger() {
			note += " It did not fsync, so its pool allows another " + units.Lease(int64(analysis.AssumedSync)) +
				" for each commit."
		}
		notes = append(notes, note)
	}
	return notes
}
