package quiet

import (
	"testing"

	"lockcost/results/latency"
)

func TestDisturbance(t *testing.T) {
	for _, c := range []struct {
		name  string
		noise latency.Noise
		want  latency.Disturbance
	}{
		{name: "no noise"},
		{"a busy loop", latency.Noise{OtherProcessesRatio: 0.4}, latency.OtherProcesses},
		{"steal", latency.Noise{StealRatio: 0.01}, latency.Steal},
		{name: "a snapshot", noise: latency.Noise{StealRatio: 0.1, DriverPauseRatio: 0.1, Strained: true}},
		{name: "one tick of steal", noise: latency.Noise{StealRatio: 0.0025}},
		{name: "a short pause", noise: latency.Noise{DriverPauseRatio: 0.01}},
		{"a long pause", latency.Noise{DriverPauseRatio: 0.1}, latency.DriverPause},
		{"a quota pauses everything", latency.Noise{ThrottledRatio: 0.1, StealRatio: 0.1, DriverPauseRatio: 0.1},
			latency.Throttling},
		{"a large copy", latency.Noise{OtherWritesBytes: 300e6}, latency.OtherWrites},
		{name: "a browser on a large machine", noise: latency.Noise{CPUs: 16, OtherProcessesRatio: 0.05}},
		{"a build on a large machine", latency.Noise{CPUs: 16, OtherProcessesRatio: 0.5}, latency.OtherProcesses},
	} {
		c.noise.WindowNS, c.noise.CPUs = 2e9, max(c.noise.CPUs, 2)
		if got := Disturbance(c.noise); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
