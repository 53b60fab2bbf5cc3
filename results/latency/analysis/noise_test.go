package analysis

import (
	"slices"
	"testing"
	"time"

	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// noisyRound returns a round of two seconds on two CPUs, whose slowest operations took the given time. All others
// took 100 µs.
func noisyRound(number int, slowest time.Duration, noise latency.Noise) latency.Round {
	samples := append(slices.Repeat([]int64{100e3}, 400), slices.Repeat([]int64{int64(slowest)}, 100)...)
	round := resultstest.Round(number, samples...)
	round.Noise = noise
	round.WindowNS, round.CPUs = 2e9, max(noise.CPUs, 2)
	return round
}

func TestDisturbance(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name    string
		slowest time.Duration
		noise   latency.Noise
		want    latency.Disturbance
		stalled bool
	}{
		{name: "slow operations are no evidence", slowest: 15 * ms},
		{name: "nor is a stall", slowest: 450 * ms, stalled: true},
		{name: "a busy loop", slowest: 30 * ms, noise: busyLoop, want: latency.OtherProcesses},
		{name: "a script that starts and then stalls Redis", slowest: 150 * ms,
			noise: latency.Noise{OtherProcessesRatio: 0.045}, want: latency.OtherProcesses, stalled: true},
		{name: "steal", slowest: 5 * ms, noise: latency.Noise{StealRatio: 0.01}, want: latency.Steal},
		{name: "a stall during a snapshot", slowest: 50 * ms, stalled: true,
			noise: latency.Noise{StealRatio: 0.1, DriverPauseRatio: 0.1, Strained: true}},
		{name: "one tick of steal", noise: latency.Noise{StealRatio: 0.0025}},
		{name: "a short pause", noise: latency.Noise{DriverPauseRatio: 0.01}},
		{name: "a long pause", noise: latency.Noise{DriverPauseRatio: 0.1}, want: latency.DriverPause},
		{name: "a quota pauses everything", slowest: 80 * ms, want: latency.Throttling,
			noise: latency.Noise{ThrottledRatio: 0.1, StealRatio: 0.1, DriverPauseRatio: 0.1}},
		{name: "a large copy", slowest: 800 * ms, noise: latency.Noise{OtherWritesBytes: 300e6}, want: latency.OtherWrites},
		{name: "a browser on a large machine", noise: latency.Noise{CPUs: 16, OtherProcessesRatio: 0.05}},
		{name: "a build on a large machine", noise: latency.Noise{CPUs: 16, OtherProcessesRatio: 0.5},
			want: latency.OtherProcesses},
	} {
		round := noisyRound(0, c.slowest, c.noise)
		if got, stall := Disturbance(round.Noise), stalled(round, latency.SpanAcquire); got != c.want || stall != c.stalled {
			t.Errorf("%s: got the disturbance %q and stalled = %v, want %q and %v", c.name, got, stall, c.want, c.stalled)
		}
	}
}

func TestExcused(t *testing.T) {
	for name, c := range map[string]struct {
		counts latency.Counts
		want   bool
	}{
		"timeouts": {latency.Counts{
			Errors: map[string]int64{"ledger-timeout": 9, "ledger-connection": 1}, TimedOut: 9,
		}, true},
		"only a lost connection": {latency.Counts{Errors: map[string]int64{"ledger-connection": 1}}, false},
		"another error":          {latency.Counts{Errors: map[string]int64{"redis-oom": 1}}, false},
	} {
		round := noisyRound(0, time.Second, busyLoop)
		round.Disturbance, round.Errors, round.TimedOut = latency.OtherProcesses, c.counts.Errors, c.counts.TimedOut
		if got := excused(round, latency.SpanJob); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
