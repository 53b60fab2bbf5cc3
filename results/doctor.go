package results

import "lockcost/results/units"

// Doctor is the result of calibrating the driver on this machine. Unmeasured values are
// nil: the quick check skips throughput, and raw system calls are Linux only.
type Doctor struct {
	// The timer lag says how late the kernel wakes a thread (clock_nanosleep to an
	// absolute time, with a timer slack of 1 ns). The pacer lag says how late the
	// driver starts an operation, at the same pace and on the same CPUs.
	TimerLagP50NS  int64 `json:"timer_lag_p50_ns"`
	TimerLagP90NS  int64 `json:"timer_lag_p90_ns"`
	TimerLagP99NS  int64 `json:"timer_lag_p99_ns"`
	TimerLagP999NS int64 `json:"timer_lag_p99_9_ns"`
	TimerSamples   int64 `json:"timer_samples"`
	PacerLagP50NS  int64 `json:"pacer_lag_p50_ns"`
	PacerLagP90NS  int64 `json:"pacer_lag_p90_ns"`
	PacerLagP99NS  int64 `json:"pacer_lag_p99_ns"`
	PacerLagP999NS int64 `json:"pacer_lag_p99_9_ns"`
	PacerSamples   int64 `json:"pacer_samples"`

	// Preemptions of a busy thread by the kernel or the hypervisor. They limit the precision
	// of tail percentiles.
	InterruptionsPerS *float64 `json:"interruptions_per_s"`
	InterruptionP50NS *int64   `json:"interruption_p50_ns"`
	InterruptedRatio  *float64 `json:"interrupted_ratio"`

	// LinearitySpreadNS is the largest excess at P50 minus the smallest.
	LinearitySpreadNS *int64      `json:"linearity_spread_ns"`
	Linearity         []Linearity `json:"linearity"`

	// The time of one PING and of one SET NX PX. Raw means blocking system calls on
	// one thread.
	RawPingP50NS      *int64   `json:"raw_ping_p50_ns"`
	DriverPingP50NS   *int64   `json:"driver_ping_p50_ns"`
	PingOverheadRatio *float64 `json:"ping_overhead_ratio"`
	RawSetP50NS       *int64   `json:"raw_set_p50_ns"`
	DriverSetP50NS    *int64   `json:"driver_set_p50_ns"`
	SetOverheadRatio  *float64 `json:"set_overhead_ratio"`

	// The highest rate of PING over 50 connections, with one command in flight on
	// each. The CPU time is the client's.
	DriverThroughputPerS     *float64 `json:"driver_throughput_per_s"`
	RedisBenchmarkPerS       *float64 `json:"redis_benchmark_per_s"`
	ThroughputRatio          *float64 `json:"throughput_ratio"`
	DriverCPUNSPerOp         *float64 `json:"driver_cpu_ns_per_op"`
	RedisBenchmarkCPUNSPerOp *float64 `json:"redis_benchmark_cpu_ns_per_op"`

	// Go runtime metrics at 1000 operations per second.
	GCCycles          int64 `json:"gc_cycles"`
	GCPauseMaxNS      int64 `json:"gc_pause_max_ns"`
	SchedLatencyP99NS int64 `json:"sched_latency_p99_ns"`
}

// Linearity compares measured with true latency for one injected server delay. The excess
// must not depend on the delay, or differences between paths are biased.
type Linearity struct {
	InjectedNS  int64 `json:"injected_ns"`
	ExcessP50NS int64 `json:"excess_p50_ns"`
	ExcessP90NS int64 `json:"excess_p90_ns"`
	// How late the server answered, by its own log.
	ServerLateP50NS int64 `json:"server_late_p50_ns"`
	ServerLateP90NS int64 `json:"server_late_p90_ns"`
	Samples         int64 `json:"samples"`
}

// Calibration targets.
const (
	maxLinearitySpread = 30_000 // ns, over the whole range
	maxLinearityTail   = 30_000 // ns from P50 to P90, at each delay
	maxOverheadRatio   = 1.5
	minThroughputRatio = 0.8
	maxCPURatio        = 2.0
)

// Target is one calibration requirement and its result.
type Target struct {
	Name     string
	Measured string
	Goal     string
	Met      bool
}

// Targets compares the measurements with the targets. It omits values that
// were not measured.
func (d Doctor) Targets() []Target {
	targets := []Target{
		lagTarget("P50", d.PacerLagP50NS, d.TimerLagP50NS),
		lagTarget("P99", d.PacerLagP99NS, d.TimerLagP99NS),
	}
	if d.LinearitySpreadNS != nil {
		var tail int64
		for _, l := range d.Linearity {
			tail = max(tail, l.ExcessP90NS-l.ExcessP50NS)
		}
		targets = append(targets,
			Target{"linearity, spread of the excess", units.Duration(*d.LinearitySpreadNS),
				"≤ " + units.Duration(maxLinearitySpread), *d.LinearitySpreadNS <= maxLinearitySpread},
			Target{"linearity, P90 above P50", units.Duration(tail), "≤ " + units.Duration(maxLinearityTail),
				tail <= maxLinearityTail})
	}
	for _, r := range []struct {
		name  string
		ratio *float64
	}{{"PING, driver vs raw system calls", d.PingOverheadRatio}, {"SET, driver vs raw system calls", d.SetOverheadRatio}} {
		if r.ratio != nil {
			targets = append(targets, Target{r.name, units.Ratio(*r.ratio), "≤ " + units.Ratio(maxOverheadRatio),
				*r.ratio <= maxOverheadRatio})
		}
	}
	if d.ThroughputRatio != nil {
		targets = append(targets, Target{"throughput vs redis-benchmark", units.Ratio(*d.ThroughputRatio),
			"≥ " + units.Ratio(minThroughputRatio), *d.ThroughputRatio >= minThroughputRatio})
	}
	if d.DriverCPUNSPerOp != nil && d.RedisBenchmarkCPUNSPerOp != nil && *d.RedisBenchmarkCPUNSPerOp > 0 {
		ratio := *d.DriverCPUNSPerOp / *d.RedisBenchmarkCPUNSPerOp
		targets = append(targets, Target{"CPU per operation vs redis-benchmark", units.Ratio(ratio),
			"≤ " + units.Ratio(maxCPURatio), ratio <= maxCPURatio})
	}
	return targets
}

func lagTarget(percentile string, pacer, timer int64) Target {
	return Target{"pacer lag at " + percentile, units.Duration(pacer), "≤ timer lag " + units.Duration(timer),
		pacer <= timer}
}
