package text

import (
	"fmt"
	"io"

	"lockcost/results"
	"lockcost/results/units"
)

// WriteDoctor writes how well lockcost measures on this machine, and which targets
// it misses.
func WriteDoctor(w io.Writer, d results.Doctor) error {
	lag := func(name string, samples int64, ns ...int64) []string {
		row := []string{name}
		for _, n := range ns {
			row = append(row, units.Duration(n))
		}
		return append(row, fmt.Sprint(samples))
	}
	sections := []Section{{Title: "Lag: how late an operation starts", Rows: [][]string{
		{"", "P50", "P90", "P99", "P99.9", "samples"},
		lag("kernel timer", d.TimerSamples, d.TimerLagP50NS, d.TimerLagP90NS, d.TimerLagP99NS, d.TimerLagP999NS),
		lag("driver pacer", d.PacerSamples, d.PacerLagP50NS, d.PacerLagP90NS, d.PacerLagP99NS, d.PacerLagP999NS),
	}}}
	if d.InterruptedRatio != nil {
		sections[0].Notes = []string{fmt.Sprintf("A busy thread is preempted %.0f times a second, median %s: "+
			"%.1f %% of the time.",
			*d.InterruptionsPerS, units.Duration(*d.InterruptionP50NS), 100**d.InterruptedRatio)}
	}
	if d.RawPingP50NS != nil {
		sections = append(sections, Section{Title: "One round trip, P50", Rows: [][]string{
			{"", "raw calls", "driver", "ratio"},
			roundTrip("PING", d.RawPingP50NS, d.DriverPingP50NS, d.PingOverheadRatio),
			roundTrip("SET NX PX", d.RawSetP50NS, d.DriverSetP50NS, d.SetOverheadRatio),
		}})
	}
	linearity := Section{
		Title: "Linearity: measured latency in excess of an injected server delay",
		Rows:  [][]string{{"delay", "excess P50", "P90", "server lag P50", "P90", "samples"}},
	}
	for _, l := range d.Linearity {
		linearity.Rows = append(linearity.Rows, lag(units.Duration(l.InjectedNS), l.Samples, l.ExcessP50NS, l.ExcessP90NS,
			l.ServerLateP50NS, l.ServerLateP90NS))
	}
	throughput := Section{
		Title: "Throughput: PING over 50 connections, one command in flight on each",
		Rows:  [][]string{{"", "per second", "CPU per operation"}},
	}
	for _, client := range []struct {
		name      string
		perS, cpu *float64
	}{{"driver", d.DriverThroughputPerS, d.DriverCPUNSPerOp},
		{"redis-benchmark", d.RedisBenchmarkPerS, d.RedisBenchmarkCPUNSPerOp}} {
		if client.perS == nil {
			continue
		}
		row := []string{client.name, fmt.Sprintf("%.0f", *client.perS), absent}
		if client.cpu != nil {
			row[2] = units.Duration(int64(*client.cpu))
		}
		throughput.Rows = append(throughput.Rows, row)
	}
	return Write(w, append(sections, linearity, throughput, targets(d.Targets())))
}

func roundTrip(name string, raw, driver *int64, ratio *float64) []string {
	if raw == nil || driver == nil || ratio == nil {
		return []string{name, absent, absent, absent}
	}
	return []string{name, units.Duration(*raw), units.Duration(*driver), units.Ratio(*ratio)}
}

func targets(all []results.Target) Section {
	section := Section{Title: "Calibration targets", Rows: [][]string{{"", "measured", "goal", ""}}}
	for _, t := range all {
		status := "met"
		if !t.Met {
			status = "MISSED"
			section.Notes = []string{"A missed target does not invalidate runs, but ignore differences below the " +
				"linearity spread."}
		}
		section.Rows = append(section.Rows, []string{status, t.Measured, t.Goal, t.Name})
	}
	return section
}
