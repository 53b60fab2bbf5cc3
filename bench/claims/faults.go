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

// faults are fault experiments as `lockcost failover` makes them.
type faults struct {
	scenarios   string          // a,b,…; a name without its variant means the plain scenario, or all variants if there is none
	paths       string          // a,b,…
	trials      int             // of each scenario and path
	rate        float64         // acquisitions a second of timed trials; 0 for the default
	downAfter   []time.Duration // of Sentinel; nil for 500 ms
	replicaRTTs []time.Duration // nil for no distance
}

// after injects the faults, and passes on what each scenario and path showed:
// in the order in which faults names them, and for each down-after and round
// trip.
func after[M any](f faults, count func([]scenario) (M, error)) measurement[M] {
	return func(ctx context.Context, l *lab) (m M, err error) {
		plan, err := f.plan(l.seed)
		if err != nil {
			return m, err
		}
		var dir string
		record, err := keep(l, store.Failovers, (*results.Failover).Count, func(folder *store.Folder[results.Failover]) (*results.Failover, error) {
			dir = folder.Dir()
			return failover.Run(ctx, plan, l.provider, folder, nil, l.follow)
		})
		if err != nil {
			return m, err
		}
		l.met(record.Environment)
		var found []scenario
		for _, s := range record.Scenarios {
			found = append(found, scenario{s, dir})
		}
		return count(found)
	}
}

// plan runs two timed trials at once. That changes their times too little to
// matter for any claim.
func (f faults) plan(seed uint64) (plan failover.Plan, err error) {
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
	return plan, plan.Check()
}

// scenario has the trials of one scenario, path and setting.
type scenario struct {
	results.Scenario
	dir string // of the record
}

// in returns the number of trials in which an event happened.
func (s scenario) in(e results.Event) int { return s.Shares[e].Trials }

// moments returns the values of a moment from all trials that count, sorted, in
// nanoseconds. facts does the same for a fact.
func (s scenario) moments(m results.Moment) (ns []int64) {
	for _, t := range s.Counted() {
		if at, ok := t.Times[m]; ok {
			ns = append(ns, at)
		}
	}
	slices.Sort(ns)
	return ns
}

func (s scenario) facts(name string) (values []int64) {
	for _, t := range s.Counted() {
		if v, ok := t.Facts[name]; ok {
			values = append(values, v)
		}
	}
	slices.Sort(values)
	return values
}

// histories passes on what the clients did in each trial that counts, and when
// the fault was.
func (s scenario) histories(each func(faultNS int64, ops []history.Op)) error {
	for _, t := range s.Counted() {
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

// counted says how many trials count, how many do not, and why the last of
// those does not.
type counted struct {
	Trials  int    `json:"trials"`
	Void    int    `json:"void"`
	WhyVoid string `json:"why_void,omitempty"`
}

func (s scenario) count() counted {
	c := counted{Trials: s.Trials - s.Void, Void: s.Void}
	for _, t := range s.Runs {
		c.WhyVoid = cmp.Or(t.Void, c.WhyVoid)
	}
	return c
}

// leastTrials is how many trials must count before a fault experiment shows
// anything. With two, one may have been disturbed.
const leastTrials = 3

func (c counted) few() bool { return c.Trials < leastTrials }

func (c counted) tooFew() Judgement {
	if c.WhyVoid == "" {
		return notRun("only %d of the trials came to an end, and it takes %d", c.Trials, leastTrials)
	}
	return notRun("only %d of %d trials count, and it takes %d; of the others the last shows nothing since: %s",
		c.Trials, c.Trials+c.Void, leastTrials, c.WhyVoid)
}

// of says in how many of the trials something happened: "in 3 of 6 trials".
func (c counted) of(n int) string { return fmt.Sprintf("in %d of %d trials", n, c.Trials) }

// none says how often an event may still happen although no trial showed it.
func (c counted) none() string {
	return fmt.Sprintf("none in %d trials still allows up to %.0f %% of them", c.Trials, 100*analysis.ShareOf(0, c.Trials).High)
}
