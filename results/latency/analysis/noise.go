package analysis

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// A P99 is decided by the slowest hundredth of the operations, and so by whatever takes a hundredth of the time.
// On a shared machine that is often somebody else's work. The functions in this file pick the rounds that count.
//
// Only a round's Noise can be the reason to discard it. Its latencies and errors can only be a reason to keep it,
// because a server that stalls is exactly what a measurement must show.

// The limits for the noise level, which is about the share of the CPU time that was lost. With two CPUs, a level of
// 0.5 % can be a hundredth of the time of the servers' CPU. The rounds that count must be well below that on average,
// because each delay also holds up the operations behind it.
const (
	maxRoundNoise = 0.005
	maxMeanNoise  = 0.0015
)

// Each of these amounts of noise is as bad as a level of maxRoundNoise.
const (
	// maxSteal is lower than maxRoundNoise, because no priority protects a server from it. On a VM with two CPUs, it made
	// a hundredth of the acquires more than four times as slow as the median.
	maxSteal = 0.003
	// maxDriverPause is higher than maxRoundNoise, because the driver corrects for most effects of its own stalls.
	maxDriverPause = 0.02
	maxOtherWrites = 16 << 20 // bytes per second
)

// A disturbance can explain a delay of up to delayFactor times its own length, plus delaySlack. The slack covers the
// ordinary tail of a latency and the resolution of the kernel's counters.
const (
	delayFactor = 2
	delaySlack  = 20 * time.Millisecond
)

// SelectRounds decides which rounds of a comparison count if planned rounds are wanted. It moves the runs
// of the others to Discarded, for all paths alike, and sets the Disturbance of every run. It returns how many rounds
// are still missing, or would have to be measured again to get the planned number without a disturbance.
//
// It can be called after every round, and may then take back a round that it discarded earlier.
func SelectRounds(c latency.Comparison, planned int) (missing int) {
	byNumber := map[int][]latency.Run{}
	for _, p := range c.Paths {
		for _, run := range p.AllRuns() {
			if !run.Interrupted {
				byNumber[run.Round] = append(byNumber[run.Round], run)
			}
		}
	}
	var rounds []roundNoise
	for _, runs := range byNumber {
		if len(runs) == len(c.Paths) {
			rounds = append(rounds, noiseOf(runs))
		}
	}
	kept, missing := pick(rounds, planned)

	for _, p := range c.Paths {
		runs := p.AllRuns()
		p.Runs, p.Discarded = []latency.Run{}, nil
		for _, run := range runs {
			var r roundNoise
			var discard bool
			if i := slices.IndexFunc(rounds, func(r roundNoise) bool { return r.number == run.Round }); i >= 0 {
				r, discard = rounds[i], !slices.Contains(kept, run.Round)
			} else { // the round was interrupted, and is measured again anyway
				r = noiseOf([]latency.Run{run})
				discard = r.level > maxRoundNoise && !r.keep
			}
			run.Disturbance = ""
			if discard || r.level > maxRoundNoise {
				run.Disturbance = r.cause
			}
			if discard {
				p.Discarded = append(p.Discarded, run)
			} else {
				p.Runs = append(p.Runs, run)
			}
		}
	}
	return missing
}

// EnoughRounds returns how many undisturbed rounds make a result without any disturbed ones: enough for a confidence
// interval, and at least half of those planned.
func EnoughRounds(planned int) int { return min(planned, max(stats.MinRounds, (planned+1)/2)) }

// Disturbance returns what disturbed a run that is not part of a round, or "" if nothing did.
func Disturbance(run latency.Run) latency.Disturbance {
	if r := noiseOf([]latency.Run{run}); r.level > maxRoundNoise {
		return r.cause
	}
	return ""
}

// Busy reports whether a run was disturbed by far more than the passing noise of an idle machine.
func Busy(run latency.Run) bool {
	return Disturbance(run) != "" && noiseLevel(run.Noise) > 10*maxRoundNoise
}

// undisturbed returns a summarized copy of a summarized path, without the runs in which the machine was disturbed.
func undisturbed(p latency.Path) latency.Path {
	if p.Disturbed() {
		p.Runs = slices.DeleteFunc(slices.Clone(p.Runs), func(r latency.Run) bool { return r.Disturbance != "" })
		p.Summary, _ = percentilesOf(p) // summarizing p has checked the histograms
		p.HotKey = hotKeyOf(p)
	}
	return p
}

// roundNoise is what the selection knows about a round.
type roundNoise struct {
	number int
	level  float64
	others float64             // the part of level that is due to other processes
	cause  latency.Disturbance // the largest part of level
	keep   bool                // something happened that must not be discarded
}

// pick returns the numbers of the rounds that count, in ascending order, and how many more it wants.
//
// It prefers the quietest rounds, and takes as many as stay within maxMeanNoise, but at least EnoughRounds. If even
// those include a disturbed one, it takes the planned number.
func pick(rounds []roundNoise, planned int) (kept []int, missing int) {
	rank := func(r roundNoise) float64 {
		if r.keep {
			return -1
		}
		return r.level
	}
	rounds = slices.SortedFunc(slices.Values(rounds), func(a, b roundNoise) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), a.number-b.number)
	})
	count := min(planned, len(rounds))
	for count < len(rounds) && rounds[count].keep {
		count++
	}

	// The mean of a few rounds says little, because the kernel counts steal in steps of 10 ms.
	allowance := math.Inf(1)
	if planned >= stats.MinRounds {
		allowance = maxMeanNoise * float64(planned)
	}
	// What the machine's daemons use in every round is no reason to repeat one.
	background := math.Inf(1)
	for _, r := range rounds {
		if !r.keep {
			background = min(background, r.others)
		}
	}
	undisturbed, quiet := 0, 0
	for _, r := range rounds[:count] {
		if rank(r) > maxRoundNoise {
			break
		}
		undisturbed++
		if allowance -= max(0, rank(r)-background); allowance >= 0 {
			quiet++
		}
	}
	if undisturbed >= EnoughRounds(planned) {
		count = max(quiet, EnoughRounds(planned))
	}
	for _, r := range rounds[:count] {
		kept = append(kept, r.number)
	}
	slices.Sort(kept)
	return kept, max(0, planned-quiet)
}

// noiseOf judges the runs of one round. Paths that were measured one after the other each have their own noise.
func noiseOf(runs []latency.Run) roundNoise {
	r := roundNoise{number: runs[0].Round}
	levels := map[latency.Disturbance]float64{}
	for _, run := range runs {
		if stalled(run) {
			return roundNoise{number: r.number, keep: true}
		}
		r.keep = r.keep || unexplained(run)
		for cause, level := range noiseLevels(unrelated(run.Noise)) {
			levels[cause] += level / float64(len(runs))
		}
	}
	r.others = levels[latency.OtherProcesses]
	for _, cause := range latency.Disturbances {
		r.level += levels[cause]
		if levels[cause] > levels[r.cause] {
			r.cause = cause
		}
	}
	return r
}

// unrelated returns the part of the noise that the servers cannot have caused. Discarding a round for the rest would
// discard their stalls.
func unrelated(n latency.Noise) latency.Noise {
	if n.Strained {
		n.StealRatio, n.DriverPauseRatio, n.OtherWritesBytes = 0, 0, 0
	}
	return n
}

// noiseLevels converts each kind of noise to a level that can be compared with maxRoundNoise.
func noiseLevels(n latency.Noise) map[latency.Disturbance]float64 {
	// A server waits for other processes only while they occupy all of its CPUs, of which it has at least all but one.
	// The exponent is limited because a build, for example, occupies any number of CPUs at once.
	allOccupied := math.Pow(n.OtherProcessesRatio, float64(min(max(n.CPUs-1, 1), 3)))
	return map[latency.Disturbance]float64{
		latency.OtherProcesses: allOccupied,
		latency.OtherWrites:    maxRoundNoise * writeRate(n) / maxOtherWrites,
		latency.Steal:          maxRoundNoise * n.StealRatio / maxSteal,
		latency.DriverPause:    maxRoundNoise * n.DriverPauseRatio / maxDriverPause,
	}
}

// noiseLevel returns the sum of the noiseLevels that the servers cannot have caused.
func noiseLevel(n latency.Noise) (level float64) {
	for _, part := range noiseLevels(unrelated(n)) {
		level += part
	}
	return level
}

// writeRate returns the bytes per second that were written for other processes.
func writeRate(n latency.Noise) float64 {
	return float64(n.OtherWritesBytes) / time.Duration(max(n.WindowNS, 1)).Seconds()
}

// stalled reports whether an operation of a run was delayed for longer than the machine's noise can explain.
func stalled(run latency.Run) bool { return delayedBeyond(run, unrelated(run.Noise)) }

func delayedBeyond(run latency.Run, noise latency.Noise) bool {
	// If most WAITs time out, the median below is itself a timeout.
	if run.Unreplicated > 0 && run.Spans[latency.SpanAcquireFailed].MaxNS > explainedDelay(noise, latency.SpanAcquire) {
		return true
	}
	return slices.ContainsFunc(latency.Metrics, func(metric latency.SpanName) bool {
		span := run.Spans[metric]
		median, ok := span.At(results.P50)
		return ok && span.MaxNS-median > explainedDelay(noise, metric)
	})
}

// explainedDelay returns the longest delay of an acquire or a job that the noise can have caused, in nanoseconds.
func explainedDelay(n latency.Noise, metric latency.SpanName) int64 {
	cpus := float64(n.CPUs)
	share := delayFactor * (n.StealRatio*cpus + n.DriverPauseRatio)
	switch {
	case writeRate(n) > maxOtherWrites: // a sync may have to wait for all of those writes
		share = delayFactor
	case metric == latency.SpanJob: // the ledger has a low priority, so a single process can hold it up
		share += delayFactor * n.OtherProcessesRatio * cpus
	default: // a lock server gets its turn within milliseconds, unless other processes crowd all CPUs
		share += n.OtherProcessesRatio
	}
	return int64(min(share, delayFactor)*float64(n.WindowNS)) + int64(delaySlack)
}

// noiseDelay returns the longest delay of a span that a run's noise can have caused, in nanoseconds. It is 0 if the
// machine was not disturbed.
func noiseDelay(run latency.Run, span latency.SpanName) int64 {
	if run.Disturbance == "" && noiseLevel(run.Noise) <= maxRoundNoise {
		return 0
	}
	return explainedDelay(unrelated(run.Noise), span)
}

// excused reports whether a run's noise can explain that operations failed or fell behind in a span. Noise only
// delays: it does so for a limited time, and spares some operations.
func excused(run latency.Run, span latency.SpanName) bool {
	failed, offered := run.Failures(span)
	delay, samples := noiseDelay(run, span), run.Spans[span]
	return delay > 0 && samples.MaxNS-samples.MinNS <= delay && !unexplained(run) &&
		(failed < offered || span == latency.SpanJob && run.FailedAfterAcquire > 0) // but it can starve the ledger
}

// unexplained reports whether something went wrong in a run that no delay can have caused.
func unexplained(run latency.Run) bool {
	for kind, n := range run.Errors {
		if n > 0 && !causedByDelay(run, kind) {
			return true
		}
	}
	return len(run.Failovers) > 0 || run.AuditFailure != "" || run.ProxyFault != ""
}

// causedByDelay reports whether a run's errors of a kind only say that something took too long. A statement that
// times out also closes its connection, and leaves the outcome of a commit unresolved.
func causedByDelay(run latency.Run, kind string) bool {
	return strings.HasSuffix(kind, "timeout") ||
		run.TimedOut > 0 && (kind == "ledger-connection" || kind == "ledger-unresolved")
}
