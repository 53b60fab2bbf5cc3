package sweep

import (
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/workloads"
)

func paths(t *testing.T, names ...string) (all []workloads.Path) {
	t.Helper()
	for _, name := range names {
		p, err := workloads.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

func TestPlanCheck_Invalid(t *testing.T) {
	valid := func() Plan {
		p := DefaultPlan()
		p.Paths = paths(t, "setnx", "setnx-wait")
		p.SLOs = []results.SLO{{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}}
		return p
	}
	if err := valid().Check(); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*Plan){
		"--slo: give at least one": func(p *Plan) { p.SLOs = nil },
		"--start-rate":             func(p *Plan) { p.StartRate = 0 },
		"--max-rate 100":           func(p *Plan) { p.MaxRate = 100 },
		"--step":                   func(p *Plan) { p.Step = time.Millisecond },
		"--repeat":                 func(p *Plan) { p.Repeat = 0 },
		"controls":                 func(p *Plan) { p.Paths = paths(t, "ping") },
		"below --op-timeout":       func(p *Plan) { p.SLOs[0].LimitNS = 1e9 },
		"is listed twice":          func(p *Plan) { p.SLOs = append(p.SLOs, p.SLOs[0]) },
		"requires a ledger":        func(p *Plan) { p.Ledger = false; p.SLOs[0].Span = results.SpanJob },
	} {
		p := valid()
		change(&p)
		if err := p.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Check() = %v, want an error containing %q", err, want)
		}
	}
}

func TestPlan_RunDuration(t *testing.T) {
	p := DefaultPlan()
	p.SLOs = []results.SLO{{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}}
	for _, rate := range []float64{10, 100, 1000, 30000} {
		if n := rate * p.runDuration(rate, false).Seconds(); int64(n) < results.MinSamples(results.P99) {
			t.Errorf("a probe at %v/s has %v samples, too few for a P99", rate, n)
		}
		if got := p.runDuration(rate, true); got < 10*time.Second {
			t.Errorf("a confirming run at %v/s takes %v, want at least 10s", rate, got)
		}
	}
}
