package cost

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// duration returns the measured time of each path in a round under the conditions.
func (p Plan) duration(c results.Conditions) time.Duration {
	if !p.OneRate || c.RatePerS == p.Rate {
		return p.Duration
	}
	jobs := min(p.Rate*p.Duration.Seconds(), roundSamples*5/4)
	return max(p.Duration, time.Duration(jobs/max(c.RatePerS, LowRate)*float64(time.Second)))
}

// isolated reports whether a path must be measured alone, instead of taking turns with the others in short
// slices. It then gets a schedule of its own in each round, which begins with a warm-up and lasts until all its
// operations have ended.
func (p Plan) isolated(path workloads.Path, entry results.Path) bool {
	background := slices.ContainsFunc(path.Services(), func(s *lock.Service) bool { return s.Sessions })
	return background || path.Client() != nil || // servers and runtimes that keep working after a reply
		path.Synced() || // needs different Redis settings than the other paths
		analysis.Saturated(entry) || // would leave a backlog for the next path
		p.Keys > 0 || // would contend for the next path's locks
		p.Shard.Count > 0 || // clock skew between drivers would mix short slices
		p.slice(entry.Conditions) > p.duration(entry.Conditions)
}

// Rounds measures paths on a testbed, round by round. Paths with the same conditions form a comparison (see
// results.Comparison), and are measured in the same rounds.
type Rounds struct {
	Testbed *Testbed
	LogDir  string       // "" for no interval logs
	Save    func() error // called whenever runs have been added to the paths
	Watch   func(experiment.Progress)
}

// Measure appends runs to the paths, which must come from Testbed.Entries, until each comparison among them has
// the planned number of rounds. When ctx ends it returns without an error.
func (r Rounds) Measure(ctx context.Context, paths []results.Path) error {
	comparisons := results.Comparisons(paths)
	plan := r.Testbed.plan
	start, measured := time.Now(), 0
	progress := func() experiment.Progress {
		p := experiment.Progress{Step: "measuring", Unit: "rounds"}
		for _, c := range comparisons {
			each := plan.Warmup + time.Duration(len(c.Paths))*plan.duration(c.Conditions)
			if measured > 0 {
				each = time.Since(start) / time.Duration(measured)
			}
			p.Done += c.Rounds()
			p.Total += c.Rounds() + plan.remaining(c)
			p.Remaining += each * time.Duration(plan.remaining(c))
		}
		return p
	}
	for _, c := range comparisons {
		for plan.remaining(c) > 0 && ctx.Err() == nil {
			r.Watch(progress())
			if err := r.round(ctx, c, progress()); err != nil && ctx.Err() == nil {
				abort(c, err)
				return err
			}
			measured++
		}
	}
	r.Watch(progress())
	return nil
}

// remaining returns how many more rounds the comparison needs. A round is repeated only if it was interrupted,
// and not because of its verdict.
func (p Plan) remaining(c results.Comparison) int { return max(0, p.Rounds-c.Rounds()) }

// round measures one round of a comparison. Each isolated path gets a schedule of its own, and all other paths
// share one. The schedules run in random order.
func (r Rounds) round(ctx context.Context, c results.Comparison, progress experiment.Progress) error {
	t, number := r.Testbed, 0
	groups := make([][]*results.Path, 1)
	for _, entry := range c.Paths {
		for _, run := range entry.Runs {
			number = max(number, run.Round+1)
		}
		if t.plan.isolated(t.Path(*entry), *entry) {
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
		s := Schedule{Conditions: c.Conditions, Duration: t.plan.duration(c.Conditions), Round: number, LogDir: r.LogDir}
		s.Hot = t.plan.Keys > 0
		for _, entry := range group {
			s.Paths = append(s.Paths, t.Path(*entry))
		}
		runs, err := t.Measure(ctx, s, func(in experiment.Interval) { r.Watch(progress.WithInterval(in)) })
		for i, run := range runs {
			group[i].Runs = append(group[i].Runs, run)
		}
		if err = errors.Join(err, r.Save()); err != nil || ctx.Err() != nil {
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
		if len(p.Runs) > 0 {
			latest = append(latest, &p.Runs[len(p.Runs)-1])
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
