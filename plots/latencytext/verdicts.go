package latencytext

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/units"
)

// Affordable says which paths meet the SLO at all of the user's rates, and which miss it after a reconnection.
func (s Sweep) Affordable() string {
	var met, others []latency.Capacity
	singular, plural := "meets", "meet"
	for _, c := range s.Capacity {
		switch outcome := s.outcome(c); {
		case outcome == latency.SLOMet && c.SkippedJob == nil:
			met = append(met, c)
		case outcome == latency.SLOMissed:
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
	slo := "the lock's SLO"
	if slices.Contains(s.Series(), latency.SeriesJob) { // the verdicts then depend on the database too
		slo = "the SLO"
	}
	answer := fmt.Sprintf("%s %s %s up to %s.",
		subject, english.PluralWord(max(len(met), 1), singular, plural), slo, perSecond(s.Plan.Sweep.Peak()))
	return text.JoinNonEmpty(" ", answer, s.reconnectionWarning())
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
		rows = append(rows, append(row, s.Limit(c.Ladder(series)).Text))
		if series == latency.SeriesJob && c.SkippedJob != nil {
			s.markSkipped(rows[len(rows)-1], c)
		}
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
	value := stepMillis(step, ns) + " ms"
	switch {
	case step.RatePerS == 0:
		return text.Absent
	case step.RatePerS != rate:
		return "not tried"
	case step.Bottleneck == latency.BottleneckErrors && len(step.Errors) > 0:
		value = units.Percent(step.FailedRatio) + " fail,"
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

// stepMillis formats a latency of a step in milliseconds. It rounds up, unless that could cross a limit that was met.
func stepMillis(step latency.Step, ns int64) string {
	if step.Outcome == latency.SLOMet && 11*ns > 10*step.SLO.LimitNS {
		return units.Millis(ns, 3)
	}
	return units.MillisUp(ns)
}
