// Package noise finds out when and how much this machine was disturbed during a schedule: by other processes, by a
// hypervisor, or by a CPU quota. It needs no privileges, and never looks at a latency.
package noise

import (
	"context"
	"os"
	"slices"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/reexec"
	"lockcost/env/usage"
	"lockcost/results/latency"
)

// FilterEnv is the name of an environment variable. If its value is "off", the machine is not watched.
const FilterEnv = "LOCKCOST_NOISE_FILTER"

const workerName = "noise watcher"

// Worker returns the subprocess that a Watcher starts. Its threads cannot be in the driver's process, because they
// would compete with it for the Go scheduler.
func Worker() reexec.Worker { return reexec.NewWorker(workerName, serve) }

// config tells the subprocess what to watch.
type config struct {
	CPUs      []int // those of the driver and the servers
	PauseCPUs []int // those to watch for pauses
	Ours      []int // the PIDs of the driver and the servers
	Redis     []int // the PIDs of the Redis servers
}

// report is what the subprocess has seen since its last report.
type report struct {
	Moments, Pauses []load.Moment // Moments has the bursts of other processes, and the throttling
	OtherCPUTime    time.Duration // including what was too little for a burst
	Strained        bool          // see latency.Noise
}

// A Watcher watches the machine during one schedule at a time. Its subprocess stays from one to the next, so that it
// also sees a pause that begins as a schedule does. The zero Watcher is ready for use, by one goroutine at a time.
type Watcher struct {
	config
	process *reexec.Process // nil if only the driver and the quota can be watched
	owned   bool            // lockcost has started the servers
	synced  bool
	quota   usage.Quota

	// These are the readings at the start.
	start     time.Time
	machine   usage.Machine
	throttled time.Duration

	// These add up what Moments has seen.
	others, serversPaused, driverPaused, longestPause time.Duration
	strained                                          bool
}

// Begin starts watching a schedule, unless FilterEnv is off, and reports whether it has. synced says whether a server
// syncs to disk in every job. The caller must call Close after the last schedule.
func (w *Watcher) Begin(ctx context.Context, stack *env.Stack, synced bool) bool {
	if os.Getenv(FilterEnv) == "off" {
		return false
	}
	w.Moments(nil) // those between two schedules have disturbed nothing
	place := placement.Current()
	*w = Watcher{process: w.process, owned: stack.Owned, synced: synced, quota: usage.ReadQuota(place.CPUs())}
	w.CPUs, w.PauseCPUs, w.Ours = slices.Concat(place.Driver, place.Pin()), place.Pin(), []int{os.Getpid()}
	watched := 3 // on a large machine, some idle CPU is nearly always paused
	if w.quota.CPUs > 0 {
		watched = 1 // the threads count against the quota
	}
	w.PauseCPUs = w.PauseCPUs[:min(len(w.PauseCPUs), watched)]
	for _, n := range stack.Nodes {
		if w.Ours = append(w.Ours, n.PID); n.Kind == env.KindRedis {
			w.Redis = append(w.Redis, n.PID)
		}
	}
	// The user's servers may run on this machine, and so does the VM of Docker Desktop. Their work cannot be told
	// from that of unrelated programs.
	if stack.Owned && !slices.Contains(w.Ours, 0) {
		w.machine = usage.ReadMachine(w.CPUs, w.Ours)
		if w.process == nil { // End reports a failure as OthersHidden
			w.process, _ = reexec.Start(ctx, reexec.Options{Worker: workerName, Config: w.config, CPUs: place.Pin()}, nil)
		}
	}
	w.start, w.throttled = time.Now(), w.quota.Throttled()
	return true
}

// Moments implements load.Plan.Noise. It waits until the clock of every other process has been read again, which takes
// about 20 ms, and 60 ms more for each thousand processes.
func (w *Watcher) Moments(driverPauses []load.Moment) []load.Moment {
	var r report
	if w.process != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		if w.process.Call(ctx, time.Now(), &r) != nil {
			w.Close()
		}
		r.Strained = r.Strained || w.synced
	}
	w.others, w.strained = w.others+r.OtherCPUTime, w.strained || r.Strained
	add := func(total *time.Duration, pauses []load.Moment) {
		for _, m := range pauses {
			*total += m.Lost
			w.longestPause, m.Strained = max(w.longestPause, m.Lost), r.Strained
			r.Moments = append(r.Moments, m)
		}
	}
	add(&w.serversPaused, r.Pauses)
	add(&w.driverPaused, driverPauses)
	return r.Moments
}

// End returns the noise since Begin, which is zero if FilterEnv is off.
func (w *Watcher) End() latency.Noise {
	if w.start.IsZero() {
		return latency.Noise{}
	}
	w.Moments(nil)
	window := time.Since(w.start)
	capacity := float64(window) * float64(max(len(w.CPUs), 1))
	n := latency.Noise{
		WindowNS: int64(window), CPUs: len(w.CPUs), OthersHidden: w.owned, Strained: w.strained,
		OtherProcessesRatio: float64(w.others) / capacity, DriverPauseRatio: float64(w.driverPaused) / float64(window),
		QuotaCPUs: w.quota.CPUs, ThrottledRatio: float64(w.quota.Throttled()-w.throttled) / capacity,
		LongestPauseNS: int64(w.longestPause),
	}
	if w.process != nil {
		now := usage.ReadMachine(w.CPUs, w.Ours)
		// A harmless trickle of steal advances the kernel's count by a whole step now and then.
		steal := max(now.Steal(w.machine)-usage.StealResolution, w.serversPaused)
		n.StealRatio, n.OtherWritesBytes, n.OthersHidden = float64(steal)/capacity, now.OtherWrites(w.machine), !now.Complete
	}
	return n
}

// Close ends the subprocess.
func (w *Watcher) Close() {
	if w.process != nil {
		_ = w.process.Close()
		w.process = nil
	}
}
