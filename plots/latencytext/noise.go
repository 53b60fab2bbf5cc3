package latencytext

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// notableRatio is the share of samples that can decide a P99.
const notableRatio = 0.01

// Noise says how busy the machine was if that is in the P99s of a summarized record, and how much was left out. It
// returns "" if neither can have changed a P99.
func Noise(r *latency.Record) string { return text.JoinNonEmpty(" ", Disturbed(r), leftOut(r.Entries)) }

// BriefNoise is Noise in a few words.
func BriefNoise(r *latency.Record) string {
	switch ratio, _ := mostLeftOut(r.Entries); {
	case Disturbed(r) != "":
		return "The machine was busy, so the P99s are probably too high."
	case ratio > notableRatio:
		return fmt.Sprintf("Omits ≤%.0f %% disturbed samples.", math.Ceil(100*ratio))
	}
	return ""
}

func mostLeftOut(entries []latency.Entry) (highest float64, noise latency.Noise) {
	for _, e := range entries {
		if ratio := analysis.LeftOutRatio(e, latency.Metrics...); ratio > highest {
			highest, noise = ratio, analysis.MeanNoise(e.Rounds)
		}
	}
	return highest, noise
}

// leftOut says how many samples are in no percentile, and why. It returns "" if they are too few to decide a P99.
func leftOut(entries []latency.Entry) string {
	highest, noise := mostLeftOut(entries)
	if highest <= notableRatio {
		return ""
	}
	return fmt.Sprintf("The percentiles leave out up to %s of the samples, because of %s.",
		units.Percent(highest), whyLeftOut(noise))
}

// leftOutOfSummary is leftOut with a pointer to the details. It also mentions a long delay of an acquire, which is
// rarely the machine's alone.
func leftOutOfSummary(entries []latency.Entry) string {
	note := leftOut(entries)
	var longestNS int64
	for _, e := range entries {
		longestNS = max(longestNS, analysis.LongestLeftOut(e))
	}
	if longestNS > 0 {
		note = text.JoinNonEmpty(" ", note, "An acquire that was left out took "+units.Duration(longestNS)+".")
	}
	if note == "" {
		return ""
	}
	return strings.TrimSuffix(note, ".") + "; see --details."
}

func whyLeftOut(n latency.Noise) string {
	cause := latency.DriverPause
	if n.DisturbedRatio > 0 {
		cause, _ = analysis.MainNoise(n)
	}
	return cause.Title()
}

// Noise says how busy the machine was if that is in a result at one of the user's rates, or else how much was left out
// of those. It returns "" if neither can have changed a P99.
func (s Sweep) Noise() string {
	var most latency.Step
	for _, step := range stepsOf(s.Capacity...) {
		switch {
		case !s.given(step.RatePerS):
		case step.Disturbed:
			return howBusy(step.Noise) + " during the test, so the latencies are probably too high."
		case step.LeftOutRatio > most.LeftOutRatio:
			most = step
		}
	}
	if most.LeftOutRatio <= notableRatio {
		return ""
	}
	return fmt.Sprintf("Up to %s of the samples are left out for when they were due (%s), never for being slow.",
		units.Percent(most.LeftOutRatio), whyLeftOut(most.Noise))
}

// Disturbed warns of noise that could not be left out of the P99s in the summary, or returns "".
func Disturbed(r *latency.Record) string {
	var rounds []latency.Round
	var affected []string
	measured := 0
	for _, c := range latency.Comparisons(r.Entries) {
		for _, metric := range latency.Metrics {
			if c.LedgerSync || !slices.ContainsFunc(c.Entries, func(e *latency.Entry) bool { return e.Measures(metric) }) {
				continue
			}
			measured++
			if i := slices.IndexFunc(c.Entries, func(e *latency.Entry) bool { return e.Disturbed(metric) }); i >= 0 {
				rounds = append(rounds, c.Entries[i].Selected()...)
				affected = append(affected, "the "+string(metric)+networkPhrase(r, c.Network))
			}
		}
	}
	where := ""
	switch {
	case affected == nil:
		return ""
	case len(affected) < measured:
		where = " of " + text.List(affected, "and")
	}
	return howBusy(analysis.MeanNoise(rounds)) + ", so the P99s and costs" + where + " are probably too high."
}

// howBusy begins a sentence with the amount of the main kind of noise.
func howBusy(n latency.Noise) string {
	switch cause, _ := analysis.MainNoise(n); cause {
	case latency.Throttling:
		return fmt.Sprintf("A CPU quota of %.3g throttled lockcost for %s of the time",
			n.QuotaCPUs, units.Percent(n.ThrottledRatio))
	case latency.OtherProcesses:
		return "Other processes used " + units.Percent(n.OtherProcessesRatio) + " of the CPU time"
	case latency.OtherWrites:
		return "Other processes wrote " + writeRate(n) + " to disk"
	case latency.Steal:
		return "CPU steal took " + units.Percent(n.StealRatio) + " of the CPU time"
	}
	return "The load generator was paused for " + units.Percent(n.DriverPauseRatio) + " of the time"
}

func writeRate(n latency.Noise) string { return fmt.Sprintf("%.0f MiB/s", n.WriteRate()/(1<<20)) }

// disturbedRounds lists the rounds of a comparison in which the machine was disturbed, with the evidence. If paths
// were measured one after the other, it shows their mean.
func disturbedRounds(plan latency.Plan, c latency.Comparison) text.Section {
	rows := [][]string{
		{"round", "disturbed", "other processes", "steal", "throttled", "unrelated writes", "driver paused"},
	}
	byRound := map[int][]latency.Round{}
	for _, e := range c.Entries {
		for _, round := range e.Rounds {
			byRound[round.Number] = append(byRound[round.Number], round)
		}
	}
	for _, first := range c.Entries[0].Rounds {
		rounds := byRound[first.Number]
		n := analysis.MeanNoise(rounds)
		if analysis.Disturbance(n) == "" {
			continue
		}
		unseen := plan.External() || slices.ContainsFunc(rounds, func(r latency.Round) bool { return r.OthersHidden })
		strained := slices.ContainsFunc(rounds, func(r latency.Round) bool { return r.Strained })
		share := func(ratio float64, unknown bool) string { return known(units.Percent(ratio), ratio, unknown) }
		rows = append(rows, []string{
			fmt.Sprint(first.Number + 1), units.Percent(n.DisturbedRatio), share(n.OtherProcessesRatio, unseen),
			share(n.StealRatio, unseen || strained), units.Percent(n.ThrottledRatio),
			known(writeRate(n), n.WriteRate(), unseen || strained), share(n.DriverPauseRatio, strained),
		})
	}
	const title = "Noisy rounds, with the share of the acquires that were disturbed, and of the CPU time lost"
	return text.Section{Title: title, Rows: rows}
}

// known returns the cell of an amount of noise, unless that is 0 and may stand for unknown. See latency.Noise.
func known(cell string, amount float64, unknown bool) string {
	if amount == 0 && unknown {
		return "unknown"
	}
	return cell
}
