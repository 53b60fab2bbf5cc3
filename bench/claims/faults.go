package claims

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockcost/bench/failover"
	"lockcost/bench/internal/history"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
)

// faultPlan selects trials of `lockcost failover`.
type faultPlan struct {
	scenarios   string          // comma-separated; a bare name selects its plain variant, if it has one
	paths       string          // comma-separated
	trials      int             // per scenario and path
	rate        float64         // acquires per second in timed trials; 0 for the default
	downAfter   []time.Duration // nil for 500 ms
	replicaRTTs []time.Duration // nil for loopback
}

// withFaults runs the trials and passes the results to count, in the plan's order, with
// one entry per scenario, path, down-after and RTT.
func withFaults[M any](f faultPlan, count func([]scenario) M) measurement[M] {
	return func(ctx context.Context, r *runner) (m M, err error) {
		plan, err := f.plan(r.seed)
		if err != nil {
			return m, err
		}
		var dir string
		record, err := withEvidenceDir(r, store.Failovers, (*results.Failover).Count,
			func(out *store.Dir[results.Failover]) (*results.Failover, error) {
				dir = out.Name()
				return failover.Run(ctx, plan, r.provider, out, nil, r.forwardProgress)
			})
		if err != nil {
			return m, err
		}
		r.recordServers(record.Environment)
		found := make([]scenario, len(record.Scenarios))
		for i, s := range record.Scenarios {
			if found[i], err = readScenario(s, dir); err != nil {
				return m, err
			}
		}
		return count(found), nil
	}
}

// each applies count to every scenario.
func each[T fmt.Stringer](count func(scenario) T) func([]scenario) list[T] {
	return func(found []scenario) (all list[T]) {
		for _, s := range found {
			all = append(all, count(s))
		}
		return all
	}
}

// plan sets Quick, which runs two timed trials at once. The effect on their timings is too
// small to change a verdict.
func (f faultPlan) plan(seed uint64) (plan failover.Plan, err error) {
	plan = failover.DefaultPlan()
	plan.Trials = f.trials
	plan.Quick = true
	plan.Windows = false
	plan.Seed = seed
	plan.Rate = cmp.Or(f.rate, plan.Rate)
	if f.downAfter != nil {
		plan.DownAfter = f.downAfter
	}
	if f.replicaRTTs != nil {
		plan.ReplicaRTTs = f.replicaRTTs
	}
	for name := range strings.SplitSeq(f.scenarios, ",") {
		found, err := failover.Find(name)
		if err != nil {
			return plan, err
		}
		if i := slices.IndexFunc(found, func(s failover.Scenario) bool { return s.Label() == name }); i >= 0 {
			found = found[i : i+1]
		}
		plan.Scenarios = append(plan.Scenarios, found...)
	}
	if plan.Paths, err = paths(f.paths); err != nil {
		return plan, err
	}
	return plan, plan.Validate()
}

// scenario has the trials of one scenario, path and setting.
type scenario struct {
	results.Scenario
	histories []history.History // of the conclusive trials, without retries
}

func readScenario(recorded results.Scenario, dir string) (scenario, error) {
	s := scenario{Scenario: recorded}
	for _, t := range s.Conclusive() {
		if t.History == "" {
			continue
		}
		header, ops, err := history.Read(filepath.Join(dir, filepath.FromSlash(t.History)))
		if err != nil {
			return s, err
		}
		s.histories = append(s.histories, history.History{Header: header, Ops: history.WithoutRetries(ops)})
	}
	return s, nil
}

// trialsWith returns the number of trials in which an event happened.
func (s scenario) trialsWith(e results.Event) int { return s.Proportions[e].Trials }

// metrics returns the sorted values of a metric.
func (s scenario) metrics(name string) []int64 {
	return s.values(func(t results.Trial) (int64, bool) { v, ok := t.Metrics[name]; return v, ok })
}

// values returns the sorted values of the conclusive trials that have one.
func (s scenario) values(of func(results.Trial) (int64, bool)) (values []int64) {
	for _, t := range s.Conclusive() {
		if v, ok := of(t); ok {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return values
}

// trialCount counts conclusive and inconclusive trials.
type trialCount struct {
	Trials       int    `json:"trials"`
	Inconclusive int    `json:"inconclusive"`
	LastReason   string `json:"inconclusive_reason,omitempty"`
}

func (s scenario) count() trialCount {
	c := trialCount{Trials: s.Trials - s.Inconclusive, Inconclusive: s.Inconclusive}
	for _, t := range s.Runs {
		c.LastReason = cmp.Or(t.Inconclusive, c.LastReason)
	}
	return c
}

// minTrials is the number of conclusive trials that a verdict requires.
const minTrials = 3

func (c trialCount) insufficient() bool { return c.Trials < minTrials }

func (c trialCount) notRun() Judgment {
	if c.LastReason == "" {
		return notRun("only %d trials completed, need %d", c.Trials, minTrials)
	}
	return notRun("only %d of %d trials were conclusive, need %d; last reason: %s",
		c.Trials, c.Trials+c.Inconclusive, minTrials, c.LastReason)
}

// inTrials formats a count as "in 3 of 6 trials".
func (c trialCount) inTrials(n int) string { return fmt.Sprintf("in %d of %d trials", n, c.Trials) }

// upperBound formats the upper confidence bound of an event that no trial showed.
func (c trialCount) upperBound() string {
	return fmt.Sprintf("0 of %d trials is consistent with a probability of up to %.0f %%",
		c.Trials, 100*analysis.ProportionOf(0, c.Trials).High)
}
