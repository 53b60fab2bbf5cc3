package doctor

import (
	"slices"

	"lockcost/results"
	"lockcost/results/hlog"
)

// report sums up what was measured.
func (e *suite) report() results.Doctor {
	d := results.Doctor{
		TimerLagP50NS: e.timer.Quantile(0.5), TimerLagP90NS: e.timer.Quantile(0.9),
		TimerLagP99NS: e.timer.Quantile(0.99), TimerLagP999NS: e.timer.Quantile(0.999),
		TimerSamples:  e.timer.Count(),
		PacerLagP50NS: e.pacer.Quantile(0.5), PacerLagP90NS: e.pacer.Quantile(0.9),
		PacerLagP99NS: e.pacer.Quantile(0.99), PacerLagP999NS: e.pacer.Quantile(0.999),
		PacerSamples: e.pacer.Count(),
		GCCycles:     e.instrument.GCCycles, GCPauseMaxNS: e.instrument.GCPauseMaxNS,
		SchedLatencyP99NS: e.instrument.SchedP99NS,
		Linearity:         []results.Linearity{},
	}
	d.RawPingP50NS, d.DriverPingP50NS, d.PingOverheadRatio = compareMedians(e.rawPing, e.driverPing)
	d.RawSetP50NS, d.DriverSetP50NS, d.SetOverheadRatio = compareMedians(e.rawSet, e.driverSet)
	if e.interrupted.Count() > 0 {
		perS := float64(e.interrupted.Count()) / e.busy.Seconds()
		share := perS * e.interrupted.Mean() / 1e9
		length := e.interrupted.Quantile(0.5)
		d.InterruptionsPerS, d.InterruptionP50NS, d.InterruptedRatio = &perS, &length, &share
	}
	e.reportLinearity(&d)
	e.reportThroughput(&d)
	return d
}

// compareMedians returns the medians of two histograms and their ratio, or nil if one
// is empty.
func compareMedians(raw, driver *hlog.Histogram) (rawNS, driverNS *int64, ratio *float64) {
	if raw.Count() == 0 || driver.Count() == 0 {
		return nil, nil, nil
	}
	a, b := raw.Quantile(0.5), driver.Quantile(0.5)
	r := float64(b) / float64(a)
	return &a, &b, &r
}

func (e *suite) reportLinearity(d *results.Doctor) {
	if len(e.linearity) == 0 {
		return
	}
	late := e.delayServer.lags
	var excess []int64
	for i, measured := range e.linearity {
		injected := int64(e.delays[i])
		d.Linearity = append(d.Linearity, results.Linearity{
			InjectedNS:  injected,
			ExcessP50NS: measured.Quantile(0.5) - injected, ExcessP90NS: measured.Quantile(0.9) - injected,
			ServerLateP50NS: late[i].P50NS, ServerLateP90NS: late[i].P90NS,
			Samples: measured.Count(),
		})
		excess = append(excess, measured.Quantile(0.5)-injected)
	}
	spread := slices.Max(excess) - slices.Min(excess)
	d.LinearitySpreadNS = &spread
}

func (e *suite) reportThroughput(d *results.Doctor) {
	driver, ok := total(e.ceilings)
	if !ok {
		return
	}
	d.DriverThroughputPerS, d.DriverCPUNSPerOp = driver.perS(), driver.cpuPerOp()
	benchmark, ok := total(e.benchmarks)
	if !ok {
		return
	}
	d.RedisBenchmarkPerS, d.RedisBenchmarkCPUNSPerOp = benchmark.perS(), benchmark.cpuPerOp()
	ratio := *d.DriverThroughputPerS / *d.RedisBenchmarkPerS
	d.ThroughputRatio = &ratio
}
