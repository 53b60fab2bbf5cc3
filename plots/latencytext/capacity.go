package latencytext

import (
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
			return "at " + perSecond(step.RatePerS) + ".\n" + whatDecidesStep(step)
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
	if step.Bottleneck != latency.BottleneckPool || c.PoolNeeded == 0 {
		return ""
	}
	peak := s.Plan.Sweep.Peak()
	if useNS := int64(1e9 * c.BusyConnections * float64(max(s.Plan.Instances, 1)) / peak); useNS > step.SLO.LimitNS {
		return ", and may miss it with any pool, since Redis takes " + units.Duration(useNS) + " to acquire and release"
	}
	return fmt.Sprintf(", which needs %d* connections in each instance for %s", c.PoolNeeded, perSecond(peak))
}

func whatDecidesStep(step latency.Step) string {
	switch step.Bottleneck {
	case latency.BottleneckBudget:
		return "lockcost's own connections were the limit; a higher --max-connections would decide."
	case latency.BottleneckMachine:
		return "The test machine was the limit; a sweep of the real servers would decide."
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
	return text.List(names, "and") + " " + english.PluralWord(len(names), singular, plural)
}

// BreaksFirst names the lowest limit that a path has reached, and says if the test machine has hidden others.
func (s Sweep) BreaksFirst() string {
	first := func(c latency.Capacity) (lowest latency.Step, hidden bool) {
		lowest.RatePerS = math.Inf(1)
		for _, l := range []latency.Ladder{c.Lock, c.Job} {
			if _, beyond := l.Limit(); beyond < len(l) && l[beyond].Bottleneck.Local() {
				hidden = true
			} else if beyond < len(l) && l[beyond].RatePerS < lowest.RatePerS {
				lowest = l[beyond]
			}
		}
		return lowest, hidden
	}
	rate, anyHidden := math.Inf(1), false
	for _, c := range s.Capacity {
		step, hidden := first(c)
		rate, anyHidden = min(rate, step.RatePerS), anyHidden || hidden
	}
	var sentences []string
	for _, g := range s.groups(func(c latency.Capacity) string {
		if step, _ := first(c); step.RatePerS == rate {
			return cause(step.Bottleneck)
		}
		return ""
	}) {
		sentences = append(sentences, fmt.Sprintf("As the rate rises, the first limit found is %s: %s the SLO at %s.",
			g.text, s.subject(g.names, "misses", "miss"), perSecond(rate)))
	}
	switch {
	case anyHidden && sentences == nil:
		return "As the rate rose, the test setup reached its limit before any lock did."
	case anyHidden:
		sentences = append(sentences, "A limit with ≥ is that of the test setup.")
	case sentences == nil:
		return "No limit was reached at the rates that were tried."
	}
	return strings.Join(sentences, " ")
}

// Lag returns a paragraph for each lock that waits for replicas, which says what happens when they fall behind.
func (s Sweep) Lag() (paragraphs []string) {
	for _, c := range s.Capacity {
		if !c.WaitsForReplicas || c.LockOf != c.Name {
			continue
		}
		paragraph := s.LagLimits(c)
		if blocksConnection(c) {
			paragraph += " " + s.otherCommands(c)
		} else if c.BusyWithoutReplica > 0 {
			paragraph += fmt.Sprintf(" Without a replica it grants no lock, and its timeouts of %s would need %s* "+
				"connections in each instance.", units.Lease(s.Plan.WaitTimeoutNS), units.Rounded(c.BusyWithoutReplica))
		}
		paragraphs = append(paragraphs, paragraph)
	}
	return paragraphs
}

// LagLimits says in one sentence at which lag of the replica a path misses the SLO, and at which its pools run out.
func (s Sweep) LagLimits(c latency.Capacity) string {
	name, peak := s.Name(c.Name), s.Plan.Sweep.Peak()
	sentence, rate := name+" takes as much longer as the replica lags", 0.0
	if blocksConnection(c) {
		sentence = name + " blocks its connection for as long as the replica lags"
	}
	met, _ := c.Lag.Limit()
	missed := slices.IndexFunc(c.Lag, func(step latency.Step) bool {
		return step.Outcome == latency.SLOMissed
	})
	if missed == 0 {
		sentence = name + " misses the SLO without any further lag"
	} else if missed > 0 {
		rate = c.Lag[0].RatePerS
		from := ""
		if ns := c.Lag[0].ReplicaRTTNS; ns > 0 {
			from = fmt.Sprintf(" from %g ms", float64(ns)/1e6)
		}
		sentence = fmt.Sprintf("At %s, %s misses the SLO once the replica's lag grows%s to %s",
			perSecond(rate), name, from, units.Lease(min(c.Lag[missed].ReplicaRTTNS, c.Lag[missed].SLO.LimitNS)))
		if met > 0 {
			sentence += fmt.Sprintf(" (it is still met at %s)", units.Lease(c.Lag[met].ReplicaRTTNS))
		}
	}
	pools, lag := ", and its pools ", units.Millis(c.PoolsRunOutNS, 2)+" ms*"
	if rate != peak {
		pools = ", and at " + perSecond(peak) + " its pools "
	}
	switch {
	case c.PoolsRunOutNS == 0 && (s.Plan.Pool == 0 || c.PoolNeeded == 0):
		return sentence + "."
	case c.PoolsRunOutNS == 0:
		return sentence + pools + "last until WAIT times out."
	case c.PoolsRunOutNS <= max(s.Plan.Networks[0].ReplicaRTTNS, 1):
		return sentence + pools + "run out without any further lag."
	case s.Plan.External():
		return sentence + pools + "run out at a further lag of " + lag + "."
	}
	return sentence + pools + "run out at a lag of " + lag + "."
}

// Caveats returns a sentence for each thing that a reader must know to use the table.
func (s Sweep) Caveats() (notes []string) {
	for _, g := range s.groups(func(c latency.Capacity) string {
		if c.LockOf == c.Name || len(c.Lock) == 0 {
			return ""
		}
		return s.Name(c.LockOf)
	}) {
		notes = append(notes, s.subject(g.names, "takes", "take")+" the same lock as "+g.text+".")
	}
	if !s.Plan.External() && s.Plan.Effect == latency.EffectCharge {
		note := "The database's own limit needs a sweep of the real servers."
		if s.Plan.Durability != "strict" {
			note += " This database did not fsync: each 1 ms for that keeps one more connection busy per 1,000 commits/s."
		}
		notes = append(notes, note)
	}
	if s.CutShort != "" {
		notes = append(notes, s.CutShort+".")
	}
	return text.NonEmpty(slices.Concat(notes, []string{s.Noise()}, serverNotes(s.Environment),
		text.Clients(s.Environment)))
}
