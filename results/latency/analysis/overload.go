package analysis

import (
	"cmp"
	"slices"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// overload returns a Problem of the kind Overloaded, or nil if the path kept up. Its bottleneck is the machine's noise
// only if the path would have kept up without all that this noise can explain.
func overload(p latency.Path, metric latency.SpanName) *Problem {
	problem := &Problem{Kind: Overloaded, Path: p, Metric: metric}
	var found bool
	if problem.Run, found = overloadedRun(p, metric, excused); found {
		if problem.Bottleneck = bottleneck(problem.Run, metric); problem.Bottleneck == latency.BottleneckLatency {
			problem.Bottleneck = latency.BottleneckErrors // of several kinds, none of which is frequent by itself
		}
	} else if problem.Run, found = overloadedRun(p, metric, nothingExcused); found {
		problem.Bottleneck = latency.BottleneckNoise
	}
	switch {
	case p.HotKey != nil && p.HotKey.Utilization >= 1 && problem.Run.Verdict != latency.Failing:
		problem.Bottleneck = keyOrNoise(p)
	case !found:
		return nil
	}
	return problem
}

func nothingExcused(latency.Run, latency.SpanName) bool { return false }

// overloadedRun returns a run that shows that a path is overloaded, if the runs without an excuse suffice for that. A
// stall in a few rounds is no overload, because its timeouts show in the percentiles, and a cost ignores the slowest
// quarter of the rounds.
func overloadedRun(p latency.Path, metric latency.SpanName, excuse func(latency.Run, latency.SpanName) bool,
) (_ latency.Run, found bool) {
	rejected := func(run latency.Run) int64 {
		failed, timedOut := run.FailedIn(metric)
		return failed - timedOut + run.Unreplicated
	}
	runs := filter(counted(p), func(run latency.Run) bool { return !excuse(run, metric) })
	var total int64
	for _, run := range runs {
		total += rejected(run)
	}
	_, offered := Failures(p, metric)
	switch behind := filter(runs, func(run latency.Run) bool { return fellBehind(run, metric) }); {
	case poolTooSmall(p):
		return p.Runs[0], true
	case float64(total) > MaxErrorRatio*float64(offered):
		return slices.MaxFunc(runs, func(a, b latency.Run) int { return cmp.Compare(rejected(a), rejected(b)) }), true
	case p.Solo != nil && fellBehind(*p.Solo, metric) && !excuse(*p.Solo, metric):
		return *p.Solo, true // unlike a run that was interleaved, it has the servers' CPU time
	case len(behind) > stats.TrimCount(len(p.Usable())):
		return behind[0], true
	}
	return latency.Run{}, false
}

// poolTooSmall reports whether a path's pool could not carry the rate even if all operations were as fast as the
// fastest of any round. No noise explains that, and the queue grows for as long as the load lasts.
func poolTooSmall(p latency.Path) bool {
	return len(p.Runs) > 0 && !slices.ContainsFunc(p.Runs, func(run latency.Run) bool {
		return !hasReason(run, latency.SpanAcquire, latency.ReasonPoolTooSmall)
	})
}

// saturatedCPU is the utilization from which a CPU counts as the bottleneck.
const saturatedCPU = 0.85

// bottleneck names the likely cause if a run was too slow. Whatever is slow also fills the pool and occupies the
// workers, so those come last, unless arithmetic proves the pool too small.
func bottleneck(run latency.Run, metric latency.SpanName) latency.Bottleneck {
	has := func(reason latency.Reason) bool { return hasReason(run, metric, reason) }
	mean := func(span latency.SpanName) int64 { return run.Spans[span].MeanNS }
	cpu, cpuBound := busyCPU(run)
	// A full pool is the cause, and not the effect, if the server answers about as fast as it ever did.
	responsive := run.Driver.MeanUseNS <= 4*run.Driver.MinUseNS
	switch {
	case len(run.Failovers) > 0:
		return latency.BottleneckFailover
	case has(latency.ReasonPoolTooSmall):
		return latency.BottleneckPool
	case cpuBound && run.Verdict != latency.Failing:
		return cpu
	case has(latency.ReasonUnreplicated):
		return latency.BottleneckReplica
	case has(latency.ReasonErrors):
		return latency.BottleneckErrors
	case run.Verdict == latency.Invalid || run.Driver.CPUBusyRatio >= saturatedCPU:
		return latency.BottleneckDriver
	case run.Verdict != latency.Saturated:
		return latency.BottleneckLatency
	case has(latency.ReasonLedgerPoolWait) || mean(latency.SpanEffect) > mean(latency.SpanAcquireService):
		return latency.BottleneckLedger
	case run.Driver.BlocksConnection:
		return latency.BottleneckBlocked
	case has(latency.ReasonPoolWait) && responsive:
		return latency.BottleneckPool
	case has(latency.ReasonWorkers) && responsive:
		return latency.BottleneckDriver
	case run.Unreplicated > 0:
		return latency.BottleneckReplica
	}
	return latency.BottleneckLock
}

// busyCPU returns the servers whose CPU was saturated in a run, if that is known of any.
func busyCPU(run latency.Run) (_ latency.Bottleneck, found bool) {
	lock, primary, ledger := CPUTimes(run)
	cpus := func(ns float64) float64 { return ns * run.RatePerS / 1e9 }
	allBusy := run.ServerCPUs > 0 && cpus(lock+ledger) >= saturatedCPU*float64(run.ServerCPUs)
	if allBusy && ledger > lock {
		return latency.BottleneckLedgerCPU, true
	}
	return latency.BottleneckLockCPU, allBusy || cpus(primary) >= saturatedCPU // Redis runs commands on one thread
}

// sharedCPUsBusy reports whether the servers together saturated the CPUs that they share, although the primary had less
// than one CPU to itself.
func sharedCPUsBusy(run latency.Run) bool {
	_, primary, _ := CPUTimes(run)
	_, busy := busyCPU(run)
	return busy && run.ServerCPUs > 0 && primary*run.AchievedPerS/1e9 < saturatedCPU
}

// CPUTimes returns the CPU time of one operation in nanoseconds: on all servers of the lock, on its busiest primary,
// and on the ledger. They are 0 if the path took turns with others.
func CPUTimes(run latency.Run) (lock, primary, ledger float64) {
	for name, ns := range run.CPUNS {
		switch results.RoleOf(name) {
		case results.RoleLedger:
			ledger = ns
		case results.RolePrimary:
			lock, primary = lock+ns, max(primary, ns)
		default:
			lock += ns
		}
	}
	return lock, primary, ledger
}
