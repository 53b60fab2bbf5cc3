package monitor

import (
	"context"
	"os"
	"slices"
	"time"

	"lockcost/bench/cost/internal/pause"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/usage"
	"lockcost/results/latency"
)

// RepeatEnv is the name of an environment variable. If its value is "off", WatchNoise reports no noise.
const RepeatEnv = "LOCKCOST_REPEAT"

// WatchNoise starts watching what else this machine does. The caller must end that with the returned function, which
// takes the time for which the driver was paused meanwhile. synced says whether a server syncs to disk in every job.
func WatchNoise(ctx context.Context, stack *env.Stack, synced bool,
) (end func(driverPaused time.Duration) latency.Noise) {
	if os.Getenv(RepeatEnv) == "off" {
		return func(time.Duration) latency.Noise { return latency.Noise{} }
	}
	start := time.Now()
	driverOnly := func(paused time.Duration) latency.Noise {
		window := time.Since(start)
		return latency.Noise{
			WindowNS: int64(window), DriverPauseRatio: paused.Seconds() / window.Seconds(), OthersHidden: stack.Owned,
		}
	}
	var servers []int
	for _, n := range stack.Nodes {
		servers = append(servers, n.PID)
	}
	// The user's servers may run on this machine, and so does the VM of Docker Desktop. Their work cannot be told
	// from that of unrelated programs.
	if !stack.Owned || slices.Contains(servers, 0) {
		return driverOnly
	}
	place := placement.Current()
	cpus := slices.Concat(place.Driver, place.Pin())
	var pauses *pause.Detector
	if place.Pinned && !synced { // on the driver's CPUs, the detector would itself be noise
		pauses, _ = pause.Start(ctx, place.Servers) // without it, there is still the kernel's count of steal
	}
	start = time.Now()
	before := usage.ReadMachine(cpus, servers)
	return func(paused time.Duration) latency.Noise {
		noise, after := driverOnly(paused), usage.ReadMachine(cpus, servers)
		serversPaused := pauses.Stop()
		noise.CPUs, noise.OthersHidden = len(cpus), !after.Complete
		capacity := float64(noise.WindowNS) * float64(max(len(cpus), 1))
		noise.OtherProcessesRatio = float64(after.OtherCPUTime(before)) / capacity
		noise.OtherWritesBytes = after.OtherWrites(before)

		steal := after.Steal(before)
		if pauses != nil { // a harmless trickle of steal advances the kernel's count by a whole step now and then
			steal = max(steal-usage.StealResolution, serversPaused)
		}
		noise.StealRatio = float64(steal) / capacity

		strained := func(n env.Node) bool { return n.Kind == env.KindRedis && after.Strained(n.PID, before) }
		noise.Strained = synced || slices.ContainsFunc(stack.Nodes, strained)
		return noise
	}
}
