package capacity

import (
	"slices"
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

func variation(t *testing.T, text string) Variation {
	t.Helper()
	v, err := ParseVariation(text)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func TestParseVariation(t *testing.T) {
	v := variation(t, "replica-rtt=1ms,0,250us")
	if !slices.Equal(v.RTTs, []time.Duration{0, 250 * time.Microsecond, time.Millisecond}) {
		t.Errorf("got %+v; want 0, 250µs and 1ms", v.RTTs)
	}
	for text, want := range map[string]string{
		"keys=10,100":          "only replica-rtt, ledger-rtt and client-rtt can be varied",
		"replica-rtt":          "values are missing",
		"replica-rtt=1":        "not a duration",
		"replica-rtt=0,1ms,1x": "not a duration",
	} {
		if _, err := ParseVariation(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseVariation(%q) = %v, want an error containing %q", text, err, want)
		}
	}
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
		"nothing to measure":  func(p *Plan) { p.SLOs = nil },
		"--start-rate":        func(p *Plan) { p.StartRate = 0 },
		"--max-rate 100":      func(p *Plan) { p.MaxRate = 100 },
		"--step":              func(p *Plan) { p.Step = time.Millisecond },
		"--repeat":            func(p *Plan) { p.Repeat = 0 },
		"controls":            func(p *Plan) { p.Paths = paths(t, "ping") },
		"below --op-timeout":  func(p *Plan) { p.SLOs[0].LimitNS = 1e9 },
		"is listed twice":     func(p *Plan) { p.SLOs = append(p.SLOs, p.SLOs[0]) },
		"requires a ledger":   func(p *Plan) { p.Ledger = false; p.SLOs[0].Span = results.SpanJob },
		"at least two values": func(p *Plan) { p.Vary = []Variation{variation(t, "client-rtt=1ms")} },
		"none depends on it": func(p *Plan) {
			p.Paths = paths(t, "setnx")
			p.Vary = []Variation{variation(t, "replica-rtt=0,1ms")}
		},
		"client-rtt is listed twice": func(p *Plan) {
			p.Vary = []Variation{variation(t, "client-rtt=0,1ms"), variation(t, "client-rtt=0,2ms")}
		},
		"repeats an earlier one": func(p *Plan) { p.Vary = []Variation{variation(t, "replica-rtt=0,0ms")} },
		"--replica-rtt 200ms":    func(p *Plan) { p.Vary = []Variation{variation(t, "replica-rtt=0,200ms")} },
		"use lockcost failover":  func(p *Plan) { p.Down = []string{"primary"} },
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
