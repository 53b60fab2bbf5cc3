package latencytext

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// reconnected returns the paths that have an outcome in latency.SeriesNagle.
func (s Sweep) reconnected(outcome latency.SLOOutcome) []latency.Capacity {
	return s.where(func(c latency.Capacity) bool { return analysis.WithNagle(c).Outcome == outcome })
}

// reconnectionWarning returns a sentence that names the paths that miss the SLO only with Nagle's algorithm, or "".
func (s Sweep) reconnectionWarning() string {
	paths := slices.DeleteFunc(s.reconnected(latency.SLOMissed), func(c latency.Capacity) bool {
		return s.outcome(c) == latency.SLOMissed
	})
	if len(paths) == 0 {
		return ""
	}
	if s.undecided() != "" { // the sentence before this one then ends with the undecided paths
		return fmt.Sprintf("%s, %s can miss the SLO.", text.Capitalize(AfterReconnection), s.list(paths))
	}
	return fmt.Sprintf("But %s can miss it %s.", s.list(paths), AfterReconnection)
}

// reconnectionRows returns the row of breaksFirst about latency.SeriesNagle, if there is anything to say.
func (s Sweep) reconnectionRows() [][]string {
	var clauses []string
	measured := len(s.Capacity) - len(s.reconnected(""))
	for _, o := range []struct {
		outcome          latency.SLOOutcome
		singular, plural string
	}{
		{latency.SLOMissed, "misses", "miss"},
		{latency.SLOInconclusive, "is not known to meet", "are not known to meet"},
		{latency.SLOMet, "still meets", "still meet"},
	} {
		paths := s.reconnected(o.outcome)
		if len(paths) == 0 {
			continue
		}
		subject := s.list(paths) + " " + english.PluralWord(len(paths), o.singular, o.plural)
		if len(paths) == measured && measured > 1 && measured >= len(s.waiting()) {
			subject = "WAIT " + o.singular
		}
		step := slowestWithNagle(paths)
		clause := subject + " the SLO" + describeLatency(step, len(paths) > 1)
		if o.outcome == latency.SLOInconclusive {
			clause += ", because " + whyInconclusive(step)
		}
		clauses = append(clauses, clause)
	}
	if clauses == nil {
		return nil
	}
	when := AfterReconnection + " (always on Valkey 8.1+), if little else writes"
	return [][]string{{when, strings.Join(clauses, "; ")}}
}

// slowestWithNagle returns the worst step of some paths in latency.SeriesNagle.
func slowestWithNagle(paths []latency.Capacity) latency.Step {
	return analysis.WithNagle(slices.MaxFunc(paths, func(a, b latency.Capacity) int {
		return cmp.Compare(analysis.WithNagle(a).ValueNS, analysis.WithNagle(b).ValueNS)
	}))
}

// doubts has the reasons why the SLO of a step is inconclusive, as they can follow "because".
var doubts = map[latency.Doubt]string{
	latency.DoubtSamples:  "there were too few samples",
	latency.DoubtRounds:   "too few rounds were valid",
	latency.DoubtInterval: "the limit is within the confidence interval",
	latency.DoubtBacklog:  "a queue had formed, and may grow",
	latency.DoubtStall:    "that depends on how often a server stalls",
}

func whyInconclusive(step latency.Step) string {
	if step.Bottleneck == latency.BottleneckServerStalls {
		return "Redis's stalls can explain the slow acquires"
	}
	return cmp.Or(doubts[step.Doubt], "the test machine can explain the slow acquires")
}

// describeLatency describes a step as the end of a clause. ofSeveral says that it is the worst of several paths.
func describeLatency(step latency.Step, ofSeveral bool) string {
	at, upTo, orMore := " at "+perSecond(step.RatePerS), "", ""
	if ofSeveral {
		upTo = "up to "
	}
	switch {
	case step.Bottleneck.Local() || step.ValueNS == 0: // the latency is not the path's
		return at
	case step.ValueNS == latency.Never:
		return at + ", where " + upTo + units.Percent(step.FailedRatio) + " of the acquires fail"
	case step.Overloaded: // a longer round may be slower
		orMore = " or more"
	}
	return fmt.Sprintf(", with a %s of %s%s ms%s%s",
		step.SLO.Percentile.Title(), upTo, stepMillis(step, step.ValueNS), orMore, at)
}
