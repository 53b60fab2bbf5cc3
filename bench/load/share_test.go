package load

import (
	"math/rand/v2"
	"testing"
	"time"
)

// For random schedules, every slot belongs to exactly one share and keeps its intended
// start.
func TestShare_PartitionsSchedule(t *testing.T) {
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	for range 2000 {
		whole := randomPlan(random)
		count := 1 + random.IntN(12)
		starts := slots(whole)
		seen := make([]int, len(starts))
		var warmup, all int64
		for index := range count {
			part := whole
			part.Share = Share{Index: index, Count: count}
			s, claimed := newSchedule(part), int64(0)
			for slot, intended, ok := s.next(); ok; slot, intended, ok = s.next() {
				if slot >= int64(len(starts)) || intended != starts[slot] {
					t.Fatalf("%+v: slot %d starts at %v in share %d of %d, unlike in the full schedule of %d slots",
						whole, slot, intended, index, count, len(starts))
				}
				if part.Share.Nth(slot) != claimed {
					t.Fatalf("slot %d is number %d of part %d of %d, not %d", slot, claimed, index, count, part.Share.Nth(slot))
				}
				seen[slot]++
				claimed++
			}
			if n := Slots(part); n != claimed || s.taken() != claimed {
				t.Fatalf("%+v: %d slots announced, %d taken, %d claimed", part, n, s.taken(), claimed)
			}
			warmup, all = warmup+WarmupSlots(part), all+Slots(part)
		}
		for slot, times := range seen {
			if times != 1 {
				t.Fatalf("%+v: slot %d is in %d of %d parts", whole, slot, times, count)
			}
		}
		if warmup != WarmupSlots(whole) || all != Slots(whole) {
			t.Fatalf("%+v: %d slots, %d before the window; the parts have %d and %d",
				whole, Slots(whole), WarmupSlots(whole), all, warmup)
		}
	}
}

// randomPlan returns a schedule of up to about a thousand slots.
func randomPlan(random *rand.Rand) Plan {
	p := Plan{Rate: MinRate * float64(1+random.IntN(1000)), Seed: random.Uint64(), Arrivals: Constant}
	for p.Rate < MaxRate/10 && random.IntN(4) > 0 {
		p.Rate *= 10 * random.Float64()
		p.Rate = max(p.Rate, MinRate)
	}
	if random.IntN(2) == 0 {
		p.Arrivals = Poisson
	}
	gap := float64(time.Second) / p.Rate
	p.Warmup = time.Duration(gap * 300 * random.Float64())
	p.Duration = time.Duration(gap * 700 * random.Float64())
	return p
}

func TestShare_SynchronizedStart(t *testing.T) {
	for _, in := range []time.Duration{300 * time.Millisecond, -100 * time.Millisecond} {
		// a late driver must not shift the schedule
		start := time.Now().Add(in)
		plan := Plan{
			Rate: 200, Warmup: 200 * time.Millisecond, Duration: 200 * time.Millisecond, Workers: 4, Timeout: time.Second,
			Start: start, Share: Share{Index: 1, Count: 2},
		}
		recording := mustRun(t, plan, noop)
		if off := recording.WindowStart.Sub(start.Add(plan.Warmup)).Abs(); off > time.Microsecond {
			t.Errorf("the window start is off by %v", off)
		}
		if recording.Offered != 20 {
			t.Errorf("%d operations, want half of 40", recording.Offered)
		}
	}
}
