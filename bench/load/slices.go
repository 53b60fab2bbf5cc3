package load

import (
	"math/rand/v2"
	"time"
)

// rotation assigns the slices of a schedule to jobs. The window is divided into cycles, in
// each of which every job has one slice, in random order. A machine's speed drifts from
// second to second, so short slices let all jobs see nearly the same machine. See Abedi
// and Brecht, "Conducting Repeatable Experiments in Highly Variable Cloud Computing
// Environments" (2017), on randomized multiple interleaved trials.
//
// Each worker has its own copy.
type rotation struct {
	warmup, slice time.Duration
	slices        int64 // number of slices in the window
	seed          uint64

	cycle int64
	order []int // the order of the jobs in the cycle that was used last
}

func newRotation(p Plan, jobs int) rotation {
	count := int64(jobs)
	if p.Slice > 0 {
		count *= max(1, int64(p.Duration/p.Slice)/count)
	}
	return rotation{
		warmup: p.Warmup, slice: max(1, p.Duration/time.Duration(count)), slices: count,
		seed: p.Seed, cycle: -1, order: make([]int, jobs),
	}
}

// job returns the index of the job whose turn it is at an intended start time.
func (t *rotation) job(intended time.Duration) int {
	jobs := int64(len(t.order))
	switch {
	case jobs == 1:
		return 0
	case intended < t.warmup:
		return int(int64(intended) * jobs / int64(t.warmup))
	}
	slice := min(int64((intended-t.warmup)/t.slice), t.slices-1)
	if cycle := slice / jobs; cycle != t.cycle {
		t.cycle = cycle
		t.order = rand.New(rand.NewPCG(t.seed, uint64(cycle))).Perm(len(t.order))
	}
	return t.order[slice%jobs]
}
