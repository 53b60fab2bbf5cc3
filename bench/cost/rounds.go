package cost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// isolated reports whether a path must be measured alone, instead of taking turns with the others in short
// slices. It then gets a schedule of its own in each round, which begins with a warm-up and lasts until all its
// operations have ended.
func (p Plan) isolated(path workloads.Path, entry latency.Entry, duration time.Duration) bool {
	background := slices.ContainsFunc(path.Services(), func(s *lock.Service) bool { return s.Sessions })
	return background || path.Client() != nil || // servers and runtimes that keep working after a reply
		path.Synced() || // needs different Redis settings than the other paths
		analysis.QueuesSlowly(entry) ||
		analysis.Saturated(entry) || // would leave a backlog for the next path
		path.BlocksConnection(p.settings()) || // its queue takes longer than a slice to form
		entry.HeldNS > 0 || // its payments would keep the ledger's connections from the next path
		entry.ReplicaNagle && path.WaitsForReplicas() || // depends on the writes that follow, which ping does not make
		p.Keys > 0 || // would contend for the next path's locks
		p.Share.Count > 0 || // drivers start within an RTT of each other, which would mix short slices
		p.slice(entry.Conditions) > duration
}

// A runner measures on a testbed what the planner asks for, and adds it to a record.
type runner struct {
	testbed *Testbed
	record  *latency.Record // its paths, if any, must come from Testbed.Entries
	solos   soloRounds
	logDir  string
	save    func() error // called before the first round, and after each schedule of a round
	watch   func(experiment.Progress)

	start    time.Time     // of the first round
	expected time.Duration // the sum of roundLength over the rounds since start
}

// measure takes actions until the record is complete. When ctx ends it returns without an error.
func (r *runner) measure(ctx context.Context) error {
	if r.testbed.plan.sweeps() {
		return r.sweep(ctx)
	}
	planner := r.testbed.planner()
	for ctx.Err() == nil {
		s := planner.next(r.record.Entries, r.solos)
		r.record.Entries = s.entries
		var err error
		switch {
		case s.solo != nil:
			step := fmt.Sprintf("trying %s alone at %s/s", s.solo.Name(), units.Rate(s.solo.RatePerS))
			r.watch(experiment.Progress{Step: step})
			err = r.solo(ctx, *s.solo)
		case s.round != nil:
			if err = r.round(ctx, *s.round, r.progress(s.left)); err != nil && ctx.Err() == nil {
				abort(*s.round, err)
			}
		default:
			r.watch(r.progress(s.left))
			return nil
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// solo measures the path of an entry alone and without hot keys.
func (r *runner) solo(ctx context.Context, entry latency.Entry) error {
	t := r.testbed
	s := Schedule{Paths: []workloads.Path{t.Path(entry)}, Conditions: entry.Conditions, Duration: t.plan.soloDuration()}
	rounds, err := t.Measure(ctx, s, func(experiment.Interval) {})
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	entry.Solo = &rounds[0]
	r.solos = append(r.solos, entry)
	if len(r.solos) == 1 {
		r.warnIfBusy(rounds[0])
	}
	return nil
}

// warnIfBusy gives the user the chance to end other work at the beginning of a measurement.
func (r *runner) warnIfBusy(first latency.Round) {
	if analysis.Busy(first.Noise) {
		r.watch(experiment.Progress{Warning: "this machine is busy because of " + first.Disturbance.Title() +
			". If it stays busy, the measurement will take longer, and its P99s will probably be too high."})
	}
}

// round measures one round of a comparison, and saves the record after each of its schedules.
func (r *runner) round(ctx context.Context, c latency.Comparison, progress experiment.Progress) error {
	if r.start.IsZero() {
		if err := r.save(); err != nil {
			return err
		}
		r.start = time.Now()
	}
	t := r.testbed
	r.watch(progress)
	r.expected += t.plan.roundLength(c)
	number, groups := t.arrange(c)
	for _, group := range groups {
		s := Schedule{Conditions: c.Conditions, Duration: t.plan.duration(c), Round: number, LogDir: r.logDir}
		s.Hot, s.ExtraWarmup = t.plan.Keys > 0, t.lagWarmup(*group[0])
		for _, entry := range group {
			s.Paths = append(s.Paths, t.Path(*entry))
		}
		rounds, err := t.Measure(ctx, s, func(in experiment.Interval) { r.watch(progress.WithInterval(in)) })
		for i, round := range rounds {
			group[i].Rounds = append(group[i].Rounds, withoutUnusedHistograms(*group[i], round))
		}
		if err = errors.Join(err, analysis.SummarizeComparison(c), r.save()); err != nil || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// withoutUnusedHistograms halves the size of a round whose entry measures only the acquire or only the job. The
// interval logs keep all samples.
func withoutUnusedHistograms(entry latency.Entry, round latency.Round) latency.Round {
	round.Spans = maps.Clone(round.Spans)
	for name, span := range round.Spans {
		if !entry.Measures(name) {
			span.Histogram, span.AdjustedHistogram = "", ""
			round.Spans[name] = span
		}
	}
	return round
}

// arrange returns the number of a comparison's next round, and the entries of each of its schedules, in random order.
// Each isolated path gets a schedule of its own, and all other paths share one.
func (t *Testbed) arrange(c latency.Comparison) (number int, groups [][]*latency.Entry) {
	groups = make([][]*latency.Entry, 1)
	for _, entry := range c.Entries {
		for _, round := range entry.Rounds {
			number = max(number, round.Number+1)
		}
		path := t.Path(*entry)
		if t.lacksConnections(c.Conditions, path, t.Paths) || t.plan.isolated(path, *entry, t.plan.duration(c)) {
			groups = append(groups, []*latency.Entry{entry})
		} else {
			groups[0] = append(groups[0], entry)
		}
	}
	// Shuffle the paths of the shared schedule too, because their order decides which one connects and warms up
	// last.
	random := rand.New(rand.NewPCG(t.plan.Seed, uint64(number)))
	shuffle(random, groups[0])
	shuffle(random, groups)
	return number, slices.DeleteFunc(groups, func(group []*latency.Entry) bool { return len(group) == 0 })
}

func shuffle[T any](random *rand.Rand, s []T) {
	random.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
}

// abort is called when err has ended the measurement. If a path's latest round was interrupted or had failed
// operations, abort marks that round as interrupted for all paths, so that resuming repeats the round. This is
// needed because a server that dies under load first causes failed operations, and causes err only when the
// next schedule cannot connect.
func abort(c latency.Comparison, err error) {
	var latest []*latency.Round
	for _, e := range c.Entries {
		if last := len(e.Rounds) - 1; last >= 0 {
			latest = append(latest, &e.Rounds[last])
		}
	}
	reason, _, _ := strings.Cut(err.Error(), "\n")
	for _, round := range latest {
		hit := func(r *latency.Round) bool {
			return r.Number == round.Number && (r.Interrupted || r.Failed()+r.Unreplicated > 0)
		}
		if slices.ContainsFunc(latest, hit) {
			round.Interrupted, round.Aborted = true, reason
		}
	}
}

// roundLength returns for how long a round of the comparison sends load.
func (p Plan) roundLength(c latency.Comparison) time.Duration {
	paths, each := time.Duration(len(c.Entries)), p.duration(c)
	if p.Share.Count > 0 { // each path has a schedule of its own
		return paths * (startDelay + p.warmup(c.Conditions) + each)
	}
	return p.warmup(c.Conditions) + paths*each
}

// progress estimates the rest of the run, given how many rounds each comparison has left. It gives no time before
// the first round has ended, because with distant servers, connecting and cleaning up take far longer than the load.
func (r *runner) progress(left []int) experiment.Progress {
	p := experiment.Progress{Step: "measuring", Unit: "rounds"}
	planned := 0
	for i, c := range latency.Comparisons(r.record.Entries) {
		p.Done += c.Rounds()
		p.Total += c.Rounds() + left[i]
		if r.expected > 0 {
			pace := float64(time.Since(r.start)) / float64(r.expected)
			p.Remaining += time.Duration(pace * float64(left[i]) * float64(r.testbed.plan.roundLength(c)))
		}
		if !c.Entries[0].JobQueued { // otherwise another comparison takes its place
			planned += r.testbed.plan.Rounds
		}
	}
	p.Added = max(0, p.Total-planned)
	return p
}
