package quiet

import (
	"maps"
	"math"
	"slices"

	"lockcost/results/latency"
)

// The functions in this file name what has disturbed a machine. They decide no result.

// maxNoise is the level from which noise is worth naming. A level is about the share of the CPU time that was lost.
const maxNoise = 0.005

// Each of these amounts of noise is as bad as a level of maxNoise.
const (
	maxSteal       = 0.003    // no priority protects a server from it
	maxDriverPause = 0.02     // the driver corrects for most effects of its own stalls
	maxOtherWrites = 16 << 20 // bytes per second
)

// Disturbance returns the main kind of noise, or "" if all of it is too little to change a P99.
func Disturbance(n latency.Noise) latency.Disturbance {
	if cause, level := Cause(n); level > maxNoise || Busy(n) {
		return cause
	}
	return ""
}

// Cause returns the main kind of the noise that the servers cannot have caused, or "" if there is none, and the level
// of all kinds together.
func Cause(n latency.Noise) (cause latency.Disturbance, level float64) {
	n = unrelated(n)
	levels := map[latency.Disturbance]float64{
		// A server waits for other processes only while they occupy all of its CPUs, of which it has at least all but
		// one. The exponent is limited because a build, for example, occupies any number of CPUs at once.
		latency.OtherProcesses: math.Pow(n.OtherProcessesRatio, float64(min(max(n.CPUs-1, 1), 3))),
		latency.Throttling:     n.ThrottledRatio * float64(n.CPUs) / 2, // it stops all CPUs, but counts for the busy ones
		latency.OtherWrites:    maxNoise * n.WriteRate() / maxOtherWrites,
		latency.Steal:          maxNoise * n.StealRatio / maxSteal,
		latency.DriverPause:    maxNoise * n.DriverPauseRatio / maxDriverPause,
	}
	for _, kind := range slices.Sorted(maps.Keys(levels)) {
		if level += levels[kind]; levels[kind] > levels[cause] {
			cause = kind
		}
	}
	if levels[latency.Throttling] > maxNoise { // it also looks like steal and like pauses of the driver
		cause = latency.Throttling
	}
	return cause, level
}

// Mean returns the noise of some rounds as if they were one, without what the servers may have caused.
func Mean(rounds []latency.Round) (mean latency.Noise) {
	count := float64(len(rounds))
	for _, round := range rounds {
		n := unrelated(round.Noise)
		mean.CPUs, mean.QuotaCPUs = max(mean.CPUs, n.CPUs), max(mean.QuotaCPUs, n.QuotaCPUs)
		mean.LongestPauseNS = max(mean.LongestPauseNS, n.LongestPauseNS)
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

// unrelated returns the part of the noise that the servers cannot have caused.
func unrelated(n latency.Noise) latency.Noise {
	if n.Strained {
		n.StealRatio, n.DriverPauseRatio, n.OtherWritesBytes = 0, 0, 0
	}
	return n
}
