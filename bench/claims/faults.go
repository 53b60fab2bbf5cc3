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

// faultPlan are fault experiments as `lockcost failover` makes them.
type faultPlan struct {
	scenarios   string          // a,b,…; a name without its variant means the plain scenario, or all variants if there is none
	paths       string          // a,b,…
	trials      int             // of each scenario and path
	rate        float64         // acquisitions a second of timed trials; 0 for the default
	downAfter   []time.Duration // of Sentinel; nil for 500 ms
	replicaRTTs []time.Duration // nil for no distance
}

// withFaults injects the faults, and passes on what each scenario and path showed:
// in the order in which faults names them, and for each down-after and round
// trip.
func withFaults[M any](f faultPlan, count func([]scenario) (M, error)) measurement[M] {
	return func(ctx context.Context, l *runner) (m M, err error) {
		plan, err := f.plan(l.seed)
		if err != nil {
			return m, err
		}
		var dir string
		record, err := withEvidenceDir(l, store.Failovers, (*results.Failover).Count, func(out *store.Dir[results.Failover]) (*results.Failover, error) {
			dir = out.Name()
			return failover.Run(ctx, plan, l.provider, out, nil, l.forwardProgress)
		})
		if err != nil {
			return m, err
		}
		l.recordServers(record.Environment)
		var found []scenario
		for _, s := range record.Scenarios {
			found = append(found, scenario{s, dir})
		}
		return count(found)
	}
}

// plan runs two timed trials at once. That changes their times too little to
// matter for any claim.
func (f faultPlan) plan(seed uint64) (plan failover.Plan, err error) {
	plan = failover.DefaultPlan()
	plan.Trials, plan.Quick, plan.Windows, plan.Seed = f.trials, true, false, seed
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
	if plan.Paths, err = paths(strings.Split(f.paths, ",")); err != nil {
		return plan, err
	}
	return plan, plan.Validate()
}

// scenario has the trials of one scenario, path and setting.
type scenario struct {
	results.Scenario
	dir string // of the record
}

// trialsWith returns the number of trials in which an event happened.
func (s scenario) trialsWith(e results.Event) int { return s.Proportions[e].Trials }

// times returns the values of a moment from all trials that count, sorted, in
// nanoseconds. facts does the same for a fact.
func (s scenario) times(m results.Timing) (ns []int64) {
	for _, t := range s.Conclusive() {
		if at, ok := t.Times[m]; ok {
			ns = append(ns, at)
		}
	}
	slices.Sort(ns)
	return ns
}

func (s scenario) facts(name string) (values []int64) {
	for _, t := range s.Conclusive() {
		if v, ok := t.Metrics[name]; ok {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return values
}

// histories passes on what the clients did in each trial that counts, and when
// the fault was.
func (s scenario) histories(each func(faultNS int64, ops []history.Op)) error {
	for _, t := range s.Conclusive() {
		if t.History == "" {
			continue
		}
		head, ops, err := history.Read(filepath.Join(s.dir, filepath.FromSlash(t.History)))
		if err != nil {
			return err
		}
		each(head.FaultNS, history.WithoutRetries(ops))
	}
	return nil
}

// trialCount says how many trials count, how many do not, and why the last of
// those does not.
type trialCount struct {
	Trials       int    `json:"trials"`
	Inconclusive int    `json:"void"`
	LastReason   string `json:"why_void,omitempty"`
}

func (s scenario) count() trialCount {
	c := trialCount{Trials: s.Trials - s.Inconclusive, Inconclusive: s.Inconclusive}
	for _, t := range s.Runs {
		c.LastReason = cmp.Or(t.Inconclusive, c.LastReason)
	}
	return c
}

// minTrials is how many trials must count before a fault experiment shows
// anything. With two, one may have been disturbed.
const minTrials = 3

func (c trialCount) insufficient() bool { return c.Trials < minTrials }

func (c trialCount) notRun() Judgment {
	if c.LastReason == "" {
		return notRun("only %d of the trials came to an end, and it takes %d", c.Trials, minTrials)
	}
	return notRun("only %d of %d trials count, and it takes %d; of the others the last shows nothing since: %s",
		c.Trials, c.Trials+c.Inconclusive, minTrials, c.LastReason)
}

// inTrials says in how many of the trials something happened: "in 3 of 6 trials".
func (c trialCount) inTrials(n int) string { return fmt.Sprintf("in %d of %d trials", n, c.Trials) }

// upperBound says how often an event may still happen although no trial showed it.
func (c trialCount) upperBound() string {
	return fmt.Sprintf("none in %d trials still allows up to %.0f %% of them", c.Trials, 100*analysis.ProportionOf(0, c.Trials).High)
}
