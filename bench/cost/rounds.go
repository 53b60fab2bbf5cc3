package cost

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"lockcost/bench/cost/internal/monitor"
	"lockcost/bench/internal/experiment"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// RepeatEnv is the name of an environment variable. If its value is "off", no round is repeated, and every round
// counts however much the machine was disturbed.
const RepeatEnv = monitor.RepeatEnv

// duration returns the measured time of each path in a round of the comparison.
func (p Plan) duration(c results.Comparison) time.Duration {
	if p.OneRate && c.RatePerS != p.Rate {
		jobs := min(p.Rate*p.Duration.Seconds(), roundSamples*5/4)
		return max(p.Duration, time.Duration(jobs/max(c.RatePerS, LowRate)*float64(time.Second)))
	}
	if p.JobDuration == 0 || measuresAcquire(c) {
		return p.Duration
	}
	planned := p.Rate
	if c.LedgerSync {
		planned = min(planned, MaxSyncedRate)
	}
	sameJobs := time.Duration(float64(p.JobDuration) * planned / c.RatePerS)
	return max(p.JobDuration, min(sameJobs, p.Duration))
}

func measuresAcquire(c results.Comparison) bool {
	return slices.ContainsFunc(c.Paths, func(p *results.Path) bool { return p.Measures(results.SpanAcquire) })
}

// isolated reports whether a path must be measured alone, instead of taking turns with the others in short
// slices. It then gets a schedule of its own in each round, which begins with a warm-up and lasts until all its
// operations have ended.
func (p Plan) isolated(path workloads.Path, entry results.Path, duration time.Duration) bool {
	background := slices.ContainsFunc(path.Services(), func(s *lock.Service) bool { return s.Sessions })
	return background || path.Client() != nil || // servers and runtimes that keep working after a reply
		path.Synced() || // needs different Redis settings than the other paths
		analysis.Saturated(entry) || // would leave a backlog for the next path
		p.Keys > 0 || // would contend for the next path's locks
		p.Share.Count > 0 || // drivers start within an RTT of each other, which would mix short slices
		p.slice(entry.Conditions) > duration
}

// rounds measures the paths of a record on a testbed, round by round. Paths with the same conditions form a
// comparison (see results.Comparison), and are measured in the same rounds.
type rounds struct {
	testbed *Testbed
	record  *results.Record // its paths must come from Testbed.Entries
	logDir  string
	save    func() error // called whenever the record has changed
	watch   func(experiment.Progress)

	start    time.Time
	expected time.Duration // the sum of roundLength over the rounds since start
}

// measure adds runs to the record until no comparison needs another round. When ctx ends it returns without an error.
func (r *rounds) measure(ctx context.Context) error {
	r.start = time.Now()
	for i := 0; i < len(results.Comparisons(r.record.Paths)) && ctx.Err() == nil; {
		c := results.Comparisons(r.record.Paths)[i]
		switch {
		case r.testbed.plan.jobsQueue(c) && (r.remaining()[i] == 0 || onlyQueue(c)):
			r.record.Paths = lowerJobRate(r.record.Paths, c)
		case r.remaining()[i] > 0:
			progress := r.progress()
			r.watch(progress)
			if err := r.round(ctx, c, progress); err != nil && ctx.Err() == nil {
				abort(c, err)
				return err
			}
			r.expected += r.testbed.plan.roundLength(c)
		default:
			i++
		}
	}
	r.watch(r.progress())
	return nil
}

// onlyQueue reports whether further rounds of a comparison whose jobs queue would show nothing but that queue.
func onlyQueue(c results.Comparison) bool {
	const enoughRounds = 4 // one slow round of four is not yet a queue
	return c.Rounds() >= enoughRounds && !c.Paths[0].Disturbed() && !measuresAcquire(c)
}

// remaining returns how many more rounds each comparison needs, as far as is known.
//
// Each planned comparison adds twice its number of rounds to a budget, from which all rounds are paid. Only the rounds
// at a lowered rate may overdraw it, because the job would have no cost without them.
func (r *rounds) remaining() (counts []int) {
	plan := r.testbed.plan
	budget, lowered := 0, false
	for _, c := range results.Comparisons(r.record.Paths) {
		if !lowered {
			budget += 2 * plan.Rounds
		}
		lowered = c.Paths[0].JobQueued
		budget -= c.Rounds() + c.Discarded()
		// The measurement with synced commits comes last and has no P99, so the one before it may use its repeats.
		loan := 0
		if networks := plan.Networks(); plan.LedgerSync && !c.LedgerSync && c.Network == networks[len(networks)-1] {
			loan = plan.Rounds
		}
		n := plan.remaining(c, budget+loan)
		budget -= n
		counts = append(counts, n)
	}
	return counts
}

// remaining returns how many more rounds the comparison needs, if budget rounds are left. A round is repeated only if
// it was interrupted or the machine was disturbed, and never because of its verdict.
func (p Plan) remaining(c results.Comparison, budget int) int {
	planned := max(0, p.Rounds-c.Rounds()-c.Discarded())
	switch {
	case c.Superseded():
		return 0
	case p.Share.Count > 0: // all drivers must follow the same plan
		return planned
	}
	missing := analysis.SelectRounds(c, p.Rounds)
	undisturbed := 0
	for _, run := range c.Paths[0].Runs {
		if run.Disturbance == "" && !run.Interrupted {
			undisturbed++
		}
	}
	if undisturbed+budget < analysis.EnoughRounds(p.Rounds) { // it is too late for the machine to calm down
		return planned
	}
	return max(planned, min(missing, budget))
}

// roundLength returns for how long a round of the comparison sends load.
func (p Plan) roundLength(c results.Comparison) time.Duration {
	paths, each := time.Duration(len(c.Paths)), p.duration(c)
	if p.Share.Count > 0 { // each path has a schedule of its own
		return paths * (startDelay + p.Warmup + each)
	}
	return p.Warmup + paths*each
}

func (r *rounds) progress() experiment.Progress {
	plan, remaining := r.testbed.plan, r.remaining()
	p := experiment.Progress{Step: "measuring", Unit: "rounds"}
	for i, c := range results.Comparisons(r.record.Paths) {
		each := plan.roundLength(c)
		if r.expected > 0 { // connecting, auditing and saving take time too
			each = time.Duration(float64(each) * float64(time.Since(r.start)) / float64(r.expected))
		}
		p.Done += c.Rounds() + c.Discarded()
		p.Total += c.Rounds() + c.Discarded() + remaining[i]
		p.Remaining += each * time.Duration(remaining[i])
	}
	return p
}

// round measures one round of a comparison. Each isolated path gets a schedule of its own, and all other paths
// share one. The schedules run in random order.
func (r *rounds) round(ctx context.Context, c results.Comparison, progress experiment.Progress) error {
	t, number := r.testbed, 0
	groups := make([][]*results.Path, 1)
	for _, entry := range c.Paths {
		for _, run := range entry.AllRuns() {
			number = max(number, run.Round+1)
		}
		if t.plan.isolated(t.Path(*entry), *entry, t.plan.duration(c)) {
			groups = append(groups, []*results.Path{entry})
		} else {
			groups[0] = append(groups[0], entry)
		}
	}
	// Shuffle the paths of the shared schedule too, because their order decides which one connects and warms up
	// last.
	random := rand.New(rand.NewPCG(t.plan.Seed, uint64(number)))
	shuffle(random, groups[0])
	shuffle(random, groups)

	for _, group := range groups {
		if len(group) == 0 {
			continue
		}
		s := Schedule{Conditions: c.Conditions, Duration: t.plan.duration(c), Round: number, LogDir: r.logDir}
		s.Hot = t.plan.Keys > 0
		for _, entry := range group {
			s.Paths = append(s.Paths, t.Path(*entry))
		}
		runs, err := t.Measure(ctx, s, func(in experiment.Interval) { r.watch(progress.WithInterval(in)) })
		for i, run := range runs {
			group[i].Runs = append(group[i].Runs, run)
		}
		if t.plan.Share.Count == 0 {
			analysis.SelectRounds(c, t.plan.Rounds)
		}
		if err = errors.Join(err, r.save()); err != nil || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

func shuffle[T any](random *rand.Rand, s []T) {
	random.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
}

// abort is called when err has ended the measurement. If a path's latest run was interrupted or had failed
// operations, abort marks the runs of that round as interrupted, so that resuming repeats the round. This is
// needed because a server that dies under load first causes failed operations, and causes err only when the
// next schedule cannot connect.
func abort(c results.Comparison, err error) {
	var latest []*results.Run
	for _, p := range c.Paths {
		all := p.AllRuns()
		if last := len(p.Runs) - 1; last >= 0 && p.Runs[last].Round == all[len(all)-1].Round { // it was not discarded
			latest = append(latest, &p.Runs[last])
		}
	}
	reason, _, _ := strings.Cut(err.Error(), "\n")
	for _, run := range latest {
		hit := func(r *results.Run) bool {
			return r.Round == run.Round && (r.Interrupted || r.Failed()+r.Unreplicated > 0)
		}
		if slices.ContainsFunc(latest, hit) {
			run.Interrupted, run.Aborted = true, reason
		}
	}
}
