package doctor

import (
	"slices"

	"lockcost/results"
	"lockcost/results/hlog"
)

// report summarizes the probes' results.
func (s *suite) report() results.Doctor {
	d := results.Doctor{
		TimerLagP50NS: s.timer.Quantile(0.5), TimerLagP90NS: s.timer.Quantile(0.9),
		TimerLagP99NS: s.timer.Quantile(0.99), TimerLagP999NS: s.timer.Quantile(0.999),
		TimerSamples:  s.timer.Count(),
		PacerLagP50NS: s.pacer.Quantile(0.5), PacerLagP90NS: s.pacer.Quantile(0.9),
		PacerLagP99NS: s.pacer.Quantile(0.99), PacerLagP999NS: s.pacer.Quantile(0.999),
		PacerSamples: s.pacer.Count(),
		GCCycles:     s.stats.GCCycles, GCPauseMaxNS: s.stats.GCPauseMaxNS,
		SchedLatencyP99NS: s.stats.SchedP99NS,
		Linearity:         []results.Linearity{},
	}
	d.RawPingP50NS, d.DriverPingP50NS, d.PingOverheadRatio = compareMedians(&s.rawPing, &s.driverPing)
	d.RawSetP50NS, d.DriverSetP50NS, d.SetOverheadRatio = compareMedians(&s.rawSet, &s.driverSet)
	if s.interrupted.Count() > 0 {
		perS := float64(s.interrupted.Count()) / s.busy.Seconds()
		share := perS * s.interrupted.Mean() / 1e9
		length := s.interrupted.Quantile(0.5)
		d.InterruptionsPerS, d.InterruptionP50NS, d.InterruptedRatio = &perS, &length, &share
	}
	s.reportLinearity(&d)
	s.reportThroughput(&d)
	return d
}

// compareMedians returns the medians of two histograms and their ratio, or nil if either
// is empty.
func compareMedians(raw, driver *hlog.Histogram) (rawNS, driverNS *int64, ratio *float64) {
	if raw.Count() == 0 || driver.Count() == 0 {
		return nil, nil, nil
	}
	a, b := raw.Quantile(0.5), driver.Quantile(0.5)
	r := float64(b) / float64(a)
	return &a, &b, &r
}

func (s *suite) reportLinearity(d *results.Doctor) {
	if len(s.linearity) == 0 {
		return
	}
	late := s.delayServer.lags
	var excess []int64
	for i, measured := range s.linearity {
		injected := int64(s.delays[i])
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

func (s *suite) reportThroughput(d *results.Doctor) {
	driver, benchmark := s.driverRuns, s.benchmarks
	if driver.operations == 0 {
		return
	}
	d.DriverThroughputPerS, d.DriverCPUNSPerOp = driver.perS(), driver.cpuPerOp()
	if benchmark.operations == 0 {
		return
	}
	d.RedisBenchmarkPerS, d.RedisBenchmarkCPUNSPerOp = benchmark.perS(), benchmark.cpuPerOp()
	d.ThroughputRatio = new(*d.DriverThroughputPerS / *d.RedisBenchmarkPerS)
}
