package plan

import (
	"slices"
	"time"

	"lockcost/bench/check/internal/trace"
)

// BurstSize is how many requests a burst sends at once.
const BurstSize = 6

// A slow service gets fewer bursts than maxBursts, once they have taken burstTime.
const (
	minBursts, maxBursts = 5, 20
	burstTime            = 10 * time.Second
)

// Burst returns schedules in which many requests send the same step at once, beginning with the steps that write.
func Burst(k Known) (p Plan) {
	if k.raceFails() {
		return Plan{Obstacle: raceFails}
	}
	writes := func(s Schedule) bool {
		return s.At.Event.Step.Kind == trace.Write || s.At.Event.Step.Kind == trace.Query
	}
	candidates := slices.Concat(k.everywhere(writes), k.each(always)[:1])
	for i := range maxBursts {
		s := candidates[i%len(candidates)]
		s.At.Unlikely = false
		p.Schedules = append(p.Schedules, s)
	}
	return p
}

// burstsSuffice reports whether a burst has failed, or whether they have taken long enough.
func (k Known) burstsSuffice() bool {
	var spent time.Duration
	played := k.firstRound(FaultBurst)
	for _, r := range played {
		spent += r.Duration
	}
	return len(played) >= minBursts && spent >= burstTime || slices.ContainsFunc(played, func(r Result) bool {
		return r.Harm != ""
	})
}
