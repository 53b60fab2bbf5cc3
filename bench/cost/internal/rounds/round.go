package rounds

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/quiet"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Round measures one round of a comparison, and saves the record after each of its schedules. Each of those warms up
// for extraWarmup longer than the plan says.
func (r *Runner) Round(ctx context.Context, c latency.Comparison, extraWarmup time.Duration,
	progress experiment.Progress) error {
	if r.start.IsZero() {
		if err := r.save(); err != nil {
			return err
		}
		r.start = time.Now()
	}
	r.Watch(progress)
	r.expected += r.RoundLength(c)
	number, groups := r.arrange(c)
	for _, group := range groups {
		s := testbed.Schedule{Conditions: c.Conditions, Duration: r.e.Duration(c), Round: number, LogDir: r.dir.Name()}
		s.Hot, s.ExtraWarmup = r.e.Plan.Keys > 0, extraWarmup
		for _, entry := range group {
			s.Paths = append(s.Paths, r.Testbed.Path(*entry))
		}
		rounds, err := r.Testbed.Measure(ctx, s, func(in experiment.Interval) { r.Watch(progress.WithInterval(in)) })
		for i, round := range rounds {
			group[i].Rounds = append(group[i].Rounds, withoutUnusedHistograms(*group[i], round))
		}
		if r.e.Plan.Share.Count == 0 { // all drivers must follow the same plan
			quiet.Repeat(c, number)
		}
		quiet.Pick(c, r.Record.Plan)
		saveErr := collecting(func() error { return errors.Join(analysis.SummarizeComparison(c), r.save()) })
		if err = errors.Join(err, saveErr); err != nil || ctx.Err() != nil {
			return err
		}
	}
	return nil
}

// arrange returns the number of a comparison's next round, and the entries of each of its schedules, in random order.
// Each isolated path gets a schedule of its own, and all other paths share one.
func (r *Runner) arrange(c latency.Comparison) (number int, groups [][]*latency.Entry) {
	groups = make([][]*latency.Entry, 1)
	for _, entry := range c.Entries {
		for _, round := range entry.Rounds {
			number = max(number, round.Number+1)
		}
		path := r.Testbed.Path(*entry)
		if r.Testbed.LacksConnections(c.Conditions, path, r.Testbed.Paths) ||
			isolated(r.e.Plan, path, *entry, r.e.Duration(c)) {
			groups = append(groups, []*latency.Entry{entry})
		} else {
			groups[0] = append(groups[0], entry)
		}
	}
	// Shuffle the paths of the shared schedule too, because their order decides which one connects and warms up
	// last.
	random := rand.New(rand.NewPCG(r.e.Plan.Seed, uint64(number)))
	shuffle(random, groups[0])
	shuffle(random, groups)
	return number, slices.DeleteFunc(groups, func(group []*latency.Entry) bool { return len(group) == 0 })
}

func shuffle[T any](random *rand.Rand, s []T) {
	random.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
}

// isolated reports whether a path must be measured alone, instead of taking turns with the others in short
// slices. It then gets a schedule of its own in each round, which begins with a warm-up and lasts until all its
// operations have ended.
func isolated(p testbed.Plan, path workloads.Path, entry latency.Entry, duration time.Duration) bool {
	background := slices.ContainsFunc(path.Services(), func(s *lock.Service) bool { return s.Sessions })
	return background || path.Client() != nil || // servers and runtimes that keep working after a reply
		path.Synced() || // needs different Redis settings than the other paths
		analysis.QueuesSlowly(entry) ||
		analysis.Saturated(entry) || // would leave a backlog for the next path
		path.BlocksConnection(p.Settings()) || // its queue takes longer than a slice to form
		entry.HeldNS > 0 || // its payments would keep the ledger's connections from the next path
		entry.ReplicaNagle && path.WaitsForReplicas() || // depends on the writes that follow, which ping does not make
		p.Keys > 0 || // would contend for the next path's locks
		p.Share.Count > 0 || // drivers start within an RTT of each other, which would mix short slices
		p.Slice(entry.Conditions, path) > duration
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

// Abort is called when err has ended the measurement. If a path's latest round was interrupted or had failed
// operations, Abort marks that round as interrupted for all paths, so that resuming repeats the round. This is
// needed because a server that dies under load first causes failed operations, and causes err only when the
// next schedule cannot connect.
func Abort(c latency.Comparison, err error) {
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

// SoloDuration returns the usual measured time of a solo round.
func SoloDuration(p testbed.Plan) time.Duration {
	return min(max(time.Duration(p.Rounds)*p.Duration/10, 500*time.Millisecond), 5*time.Second)
}

// Solo measures the path of an entry alone and without hot keys, and adds that attempt to r.Solos.
func (r *Runner) Solo(ctx context.Context, entry latency.Entry) error {
	s := testbed.Schedule{Conditions: entry.Conditions, Duration: r.e.SoloDuration}
	s.Paths = []workloads.Path{r.Testbed.Path(entry)}
	rounds, err := r.Testbed.Measure(ctx, s, func(experiment.Interval) {})
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	entry.Solo = &rounds[0]
	if r.Solos = append(r.Solos, entry); len(r.Solos) == 1 && quiet.Busy(entry.Solo.Noise) {
		// Give the user the chance to end other work.
		outcome := "there will be no numbers"
		if r.Record.Plan.External() || r.e.Plan.Keys > 0 {
			outcome = "the P99s will probably be too high"
		}
		busy := "this machine is busy because of " + entry.Solo.Disturbance.Title()
		r.Watch(experiment.Progress{Warning: busy + ". If it stays busy, " + outcome + "."})
	}
	return nil
}

// Solos has an entry for every attempt to measure a path alone, in order, with the result in Solo.
type Solos []latency.Entry

// Find returns the solo round that counts for an entry, or nil if another attempt is needed. That is the first one that
// passed, or else the third, because a single stall can make an attempt fail. An attempt also fails if noise
// took most of it, or if tooHigh says so. excuses is how many failures on a disturbed machine are not counted, for all
// paths together.
func (s Solos) Find(entry latency.Entry, tooHigh func(latency.Entry) bool, excuses int) *latency.Round {
	const maxStalled = 0.02 // the slow command of another client would count as the CPU time of this path
	attempts := 3
	for _, solo := range s {
		untested := quiet.Busy(solo.Solo.Noise) && excuses > 0
		passed := solo.Solo.Verdict == latency.Valid && !untested && !tooHigh(solo) &&
			solo.Solo.ServerStalls.Ratio() < maxStalled
		// A path that runs out of connections fails every time, and must not use up the excuses of the others.
		switch {
		case !passed && solo.Solo.Disturbance != "" && excuses > 0 && solo.HeldNS == 0:
			excuses--
		case solo.Conditions == entry.Conditions && solo.Name() == entry.Name():
			if attempts--; passed || attempts == 0 {
				return solo.Solo
			}
		}
	}
	return nil
}
