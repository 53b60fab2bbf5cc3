package report

import (
	"cmp"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
)

// RunCosts holds the costs that one run measured.
type RunCosts struct {
	Source      int          `json:"source"`
	WholeJob    bool         `json:"whole_job"` // otherwise the costs are those of the acquire
	Setup       string       `json:"setup"`
	Warnings    []string     `json:"warnings,omitempty"`
	Comparisons []Comparison `json:"comparisons"` // the shortest RTTs first

	source Source

	ledger string // product name
}

// Comparison has costs that can be compared: same run, same network, same rate.
type Comparison struct {
	results.Conditions
	Title string `json:"title"` // the conditions in words
	Costs []Cost `json:"costs"`
}

// Cost is the difference between a path's P50 and the baseline's.
type Cost struct {
	Path string `json:"path"`
	Text string `json:"text"` // for the baseline, its own P50
	// Diff is zero for the baseline, and nil if the run has no interval that can be trusted.
	Diff *Interval `json:"diff,omitempty"`

	measured results.Cost
}

// Interval is an estimate with its 95 % confidence interval.
type Interval struct {
	NS     int64 `json:"value_ns"`
	LowNS  int64 `json:"low_ns"`
	HighNS int64 `json:"high_ns"`
}

func costsOf(s Source) RunCosts {
	run := RunCosts{
		ledger: s.run.Environment.Ledger(),
		source: s, Source: s.Number, WholeJob: doesWholeJob(s.run.Plan), Warnings: text.Warnings(s.run),
		Setup: text.Headline(s.run),
	}
	for _, c := range results.Comparisons(s.run.Paths) {
		column := Comparison{Conditions: c.Conditions, Title: text.Conditions(s.run.Plan, c.Conditions)}
		for _, p := range c.Subjects() {
			column.Costs = append(column.Costs, costOf(p, c, run.span()))
		}
		run.Comparisons = append(run.Comparisons, column)
	}
	slices.SortStableFunc(run.Comparisons, func(a, b Comparison) int {
		return cmp.Or(cmp.Compare(a.LedgerRTTNS, b.LedgerRTTNS), cmp.Compare(a.ReplicaRTTNS, b.ReplicaRTTNS),
			cmp.Compare(a.ClientRTTNS, b.ClientRTTNS))
	})
	if anomalies := text.Anomalies(s.run.Anomalies); anomalies != "" {
		run.Warnings = slices.Insert(run.Warnings, 0, anomalies+".")
	}
	if slices.ContainsFunc(s.run.Paths, results.Path.IsClient) {
		run.Warnings = append(run.Warnings,
			"A library that runs in its own process also pays for IPC with the driver, which your service would not.")
	}
	return run
}

func costOf(p *results.Path, c results.Comparison, span results.SpanName) Cost {
	baseline, measured := c.Baseline(), p.Cost[span][results.P50]
	cost := Cost{Path: p.Name(), Text: text.Cost(measured), measured: measured}
	low, high, hasInterval := measured.Interval()
	switch {
	case analysis.Problem(*p, span) != "" || baseline != nil && analysis.Problem(*baseline, span) != "":
		cost.Text = "inconclusive"
	case p == baseline:
		cost.Text = "baseline: " + text.Latency(p.Summary[span][results.P50])
		if slices.ContainsFunc(c.Paths, func(o *results.Path) bool { return o.Cost[span][results.P50].MarginNS != nil }) {
			cost.Diff, cost.measured = &Interval{}, results.Cost{MarginNS: new(int64)} // it can be the cheapest
		}
	case hasInterval:
		cost.Diff = &Interval{NS: measured.DiffNS, LowNS: low, HighNS: high}
	case measured.Rounds > 0:
		cost.Text += " (no interval)"
	}
	return cost
}

// doesWholeJob reports whether every operation charged an order. A hot order is
// charged once, and only read after that.
func doesWholeJob(plan results.Plan) bool {
	return plan.Effect == results.EffectCharge && plan.Orders == 0
}

func (r RunCosts) span() results.SpanName {
	if r.WholeJob {
		return results.SpanJob
	}
	return results.SpanAcquire
}

func (r RunCosts) has(p Path) bool {
	return slices.ContainsFunc(r.Comparisons, func(c Comparison) bool { return c.cost(p.Path) != nil })
}

func (c Comparison) cost(path string) *Cost {
	if i := slices.IndexFunc(c.Costs, func(cost Cost) bool { return cost.Path == path }); i >= 0 {
		return &c.Costs[i]
	}
	return nil
}

// acquireTable holds the absolute latency of the acquire in the first run.
func (r *Report) acquireTable() text.Section {
	if len(r.Runs) == 0 {
		return text.Section{}
	}
	record := r.Runs[0].source.run
	var columns []Comparison
	for _, c := range results.Comparisons(record.Paths) {
		column := Comparison{Title: text.Conditions(record.Plan, c.Conditions)}
		for _, p := range c.Subjects() {
			if at := p.Summary[results.SpanAcquire]; p.Measures(results.SpanAcquire) {
				cell := text.Latency(at[results.P50]) + " / " + text.Latency(at[results.P99])
				column.Costs = append(column.Costs, Cost{Path: p.Name(), Text: cell})
			}
		}
		if len(column.Costs) > 0 {
			columns = append(columns, column)
		}
	}
	t := text.Section{
		Title: "Acquire latency, P50 / P99: " + r.Runs[0].source.Dir,
		Rows:  r.costRows(RunCosts{Comparisons: columns}),
	}
	if strings.ContainsAny(strings.Join(slices.Concat(t.Rows...), ""), "≤≥") {
		t.Notes = []string{"A ≤ marks a value that driver stalls inflated, a ≥ one that timeouts or a backlog cut short."}
	}
	return t
}
