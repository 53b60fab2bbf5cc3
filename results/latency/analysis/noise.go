package analysis

import (
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// Noise cannot always be left out (see quiet.go). The functions in this file say how much of a result it can explain
// then, so that it never makes a path miss an SLO or look overloaded, and is never taken for the stall of a server.

// maxRoundNoise is the limit for the noise level, which is about the share of the CPU time that was lost. With two
// CPUs, it can be a hundredth of the time of the servers' CPU.
const maxRoundNoise = 0.005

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

// Disturbance returns the main kind of noise, or "" if all of it is too little to change a P99.
func Disturbance(n latency.Noise) latency.Disturbance {
	if cause, level := MainNoise(n); level > maxRoundNoise || Busy(n) {
		return cause
	}
	return ""
}

// MainNoise returns the main kind of the noise that the servers cannot have caused, or "" if there is none. level is
// that of all kinds together, and roughly the share of the CPU time that was lost.
func MainNoise(n latency.Noise) (cause latency.Disturbance, level float64) {
	levels := noiseLevels(unrelated(n))
	for _, kind := range latency.Disturbances {
		if level += levels[kind]; levels[kind] > levels[cause] {
			cause = kind
		}
	}
	if levels[latency.Throttling] > maxRoundNoise { // it also looks like steal and like pauses of the driver
		cause = latency.Throttling
	}
	return cause, level
}

// MeanNoise returns the noise of some rounds as if they were one, without what the servers may have caused.
func MeanNoise(rounds []latency.Round) (mean latency.Noise) {
	count := float64(len(rounds))
	for _, round := range rounds {
		n := unrelated(round.Noise)
		mean.CPUs, mean.QuotaCPUs = max(mean.CPUs, n.CPUs), max(mean.QuotaCPUs, n.QuotaCPUs)
		mean.WindowNS += n.WindowNS
		mean.OtherWritesBytes += n.OtherWritesBytes
		mean.OtherProcessesRatio += n.OtherProcessesRatio / count
		mean.StealRatio += n.StealRatio / count
		mean.ThrottledRatio += n.ThrottledRatio / count
		mean.DriverPauseRatio += n.DriverPauseRatio / count
		mean.DisturbedRatio += n.DisturbedRatio / count
	}
	return mean
}

// unrelated returns the part of the noise that the servers cannot have caused. The rest must not excuse their stalls.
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
		latency.Throttling:     n.ThrottledRatio * float64(n.CPUs) / 2, // it stops all CPUs, but counts for the busy ones
		latency.OtherWrites:    maxRoundNoise * n.WriteRate() / maxOtherWrites,
		latency.Steal:          maxRoundNoise * n.StealRatio / maxSteal,
		latency.DriverPause:    maxRoundNoise * n.DriverPauseRatio / maxDriverPause,
	}
}

// remainingNoise returns the noise that can still explain a stall in a span of a selected round. A ledger near its
// limit can take much longer to catch up than was left out, so for the job that is all of it.
func remainingNoise(round latency.Round, span latency.SpanName) latency.Noise {
	if round.Filtered(span) && span.InAcquire() {
		return latency.Noise{}
	}
	return unrelated(round.Noise)
}

// stalled reports whether an acquire or a job of a round was delayed for longer than the machine's noise can explain.
func stalled(round latency.Round, metric latency.SpanName) bool {
	span := round.Spans[metric]
	median, ok := span.At(results.P50)
	return ok && span.MaxNS-median > explainedDelay(unrelated(round.Noise), metric)
}

// explainedDelay returns the longest delay of an acquire or a job that the noise can have caused, in nanoseconds.
func explainedDelay(n latency.Noise, metric latency.SpanName) int64 {
	cpus := float64(n.CPUs)
	share := delayFactor * ((n.StealRatio+n.ThrottledRatio)*cpus + n.DriverPauseRatio)
	switch {
	case n.WriteRate() > maxOtherWrites: // a sync may have to wait for all of those writes
		share = delayFactor
	case metric == latency.SpanJob: // the ledger has a low priority, so a single process can hold it up
		share += delayFactor * n.OtherProcessesRatio * cpus
	default: // a lock server gets its turn within milliseconds, unless other processes crowd all CPUs
		share += n.OtherProcessesRatio
	}
	return int64(min(share, delayFactor)*float64(n.WindowNS)) + int64(delaySlack)
}

// Explains reports whether the noise during the rounds of a schedule accounts for a stall of a Redis on this machine.
// It does if the hypervisor took at least that much time, or if the stall was short and no quiet acquire shows it.
func Explains(rounds []latency.Round, stallNS int64) bool {
	n := unrelated(rounds[0].Noise)
	shows := func(round latency.Round) bool { return 2*round.Spans[latency.SpanAcquireQuiet].MaxNS > stallNS }
	return float64(stallNS) <= n.StealRatio*float64(n.CPUs)*float64(n.WindowNS) ||
		stallNS <= explainedDelay(n, latency.SpanAcquire) && !slices.ContainsFunc(rounds, shows)
}

// noiseDelay returns the longest delay of a span that a round's noise can have caused, in nanoseconds. It is 0 if the
// machine was not disturbed.
func noiseDelay(round latency.Round, span latency.SpanName) int64 {
	if round.Disturbance == "" {
		return 0
	}
	return explainedDelay(unrelated(round.Noise), span)
}

// excused reports whether a round's noise can explain that operations failed or fell behind in a span. Noise only
// delays: it does so for a limited time, and spares some operations.
func excused(round latency.Round, span latency.SpanName) bool {
	failed, offered := round.Failures(span)
	delay, samples := noiseDelay(round, span), round.Spans[span]
	return delay > 0 && samples.MaxNS-samples.MinNS <= delay && !unexplained(round) &&
		(failed < offered || span == latency.SpanJob && round.FailedAfterAcquire > 0) // but it can starve the ledger
}

// unexplained reports whether something went wrong in a round that no delay can have caused.
func unexplained(round latency.Round) bool {
	return rejections(round) > 0 || len(round.Failovers) > 0 || round.AuditFailure != "" || round.ProxyFault != ""
}

// rejections counts the errors of a round that no delay can have caused.
func rejections(round latency.Round) (total int64) {
	for kind, n := range round.Errors {
		if !causedByDelay(round, kind) {
			total += n
		}
	}
	return total
}

// causedByDelay reports whether a round's errors of a kind only say that something took too long. A statement that
// times out also closes its connection, and leaves the outcome of a commit unresolved.
func causedByDelay(round latency.Round, kind string) bool {
	return strings.HasSuffix(kind, "timeout") ||
		round.TimedOut > 0 && (kind == "ledger-connection" || kind == "ledger-unresolved")
}

// overloadedAnyway reports whether the jobs of a round fell behind by more than its noise can explain.
func overloadedAnyway(round latency.Round) bool {
	return backlogged(round) && !excused(round, latency.SpanJob)
}

// describeNoise adds to a step what was left out of its path, and what could not be. s.Others must have all checks.
func describeNoise(s *latency.Step, e latency.Entry) {
	s.LeftOutRatio, s.Noise, s.Disturbed = LeftOutRatio(e, latency.Metrics...), MeanNoise(e.Rounds), e.Disturbed(s.Span)
	if s.LatencyNS > 0 {
		first := s.Others[0]
		s.UnfilteredNS = sloTail(unfiltered(e).Usable(), first.Span, asObserved).Pooled(first.SLO.Percentile.Quantile())
	}
}

// aboveAtBest reports whether the percentile of a check would be above its limit without any noise, even if all the
// operations that were left out had been fast.
func aboveAtBest(e latency.Entry, c latency.SLOCheck) bool {
	rounds := [][]stats.Bucket{{{Count: leftOut(e, c.Span)}}}
	for _, round := range e.Usable() {
		rounds = append(rounds, withoutNoise(round, c.Span))
	}
	return stats.NewTail(rounds).Pooled(c.SLO.Percentile.Quantile()) > c.SLO.LimitNS
}

// noiseDecides reports whether the noise of the machine, and not the driver, is the reason to doubt slow operations.
func noiseDecides(e latency.Entry, c latency.SLOCheck) bool {
	return e.Disturbed(c.Span) || c.ValueNS > c.SLO.LimitNS && leftOut(e, c.Span) > 2*CountOutcomes(&e).Excluded
}

// withExcluded also has the operations that followed a driver stall, and times all from their intended start. Where
// disturbed moments explain those stalls, they stay left out.
func withExcluded(round latency.Round, span latency.SpanName) []stats.Bucket {
	if round.Filtered(span) && float64(round.Driver.Excluded) < round.DisturbedRatio*float64(round.Offered) {
		return asMeasured(round, span)
	}
	observed, _, _ := hlog.Buckets(round, span.Intended())
	return withFailuresAt(latency.Never, observed, round, span)
}

// withoutNoise shortens each operation by all that driver stalls and noise can have added, but makes none faster than
// the fastest.
func withoutNoise(round latency.Round, span latency.SpanName) []stats.Bucket {
	_, adjusted, _ := hlog.Buckets(round, span)
	fastest, delay, failureNS := round.Spans[span].MinNS, noiseDelay(round, span), latency.Never
	if excused(round, span) {
		failureNS = fastest
	}
	filtered := round.Filtered(span) && !fellBehind(round, span)
	const heavySteal = 0.02 // its backlogs run into each other, and outlast the moments that are left out
	if filtered && span.InAcquire() && unrelated(round.Noise).StealRatio < heavySteal {
		delay = 0
	} else if !filtered && !span.InAcquire() { // noise that starves the ledger delays even the fastest job
		fastest -= min(delay, round.Spans[latency.SpanEffect].MinNS)
	}
	buckets := withFailuresAt(failureNS, adjusted, round, span)
	for i, b := range buckets {
		if !filtered || b.NS > fastest+int64(latency.MinStall) { // see remainingNoise
			buckets[i].NS = max(b.NS-delay, min(b.NS, fastest))
		}
	}
	return buckets
}

// keyOrNoise names the bottleneck of a path whose hot key is overloaded, by whether it is so in the undisturbed rounds.
func keyOrNoise(e latency.Entry) latency.Bottleneck {
	e.Rounds = filter(e.Rounds, func(round latency.Round) bool { return round.Disturbance == "" })
	if calm := hotKeyOf(e); calm == nil || calm.Utilization < 1 {
		return latency.BottleneckNoise
	}
	return latency.BottleneckKey
}

// causeOfDelay reports whether a delay in a selected round was a stall of a server, or is explained by a disturbance. A
// short delay on a quiet machine is neither.
func causeOfDelay(round latency.Round, span latency.SpanName, ns int64) (stall, noise bool) {
	n := remainingNoise(round, span)
	stall = ns > explainedDelay(n, span)
	return stall, !stall && Disturbance(n) != ""
}

// ambiguous reports whether a delay is explained only by noise that the servers may have caused.
func ambiguous(round latency.Round, span latency.SpanName, ns int64) bool {
	return round.Strained && ns <= explainedDelay(round.Noise, span)
}
