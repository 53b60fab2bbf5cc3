package sweep

import (
	"math"

	"lockcost/results"
	"lockcost/results/analysis"
)

// failedProbes is how many probes (short runs) must fail at a rate before the search believes that the rate is
// too high. One is not enough, because a single stall can make a probe fail.
const failedProbes = 2

// next returns the rate to measure next, and whether it needs a long run or a probe. The
// steps must be ordered by rate. ok is false if the search is finished.
func next(steps []results.Step, s results.Search) (rate float64, long, ok bool) {
	if len(steps) == 0 {
		return s.StartPerS, false, true
	}
	low, high := analysis.Bracket(steps)
	bottom, top := steps[0].RatePerS, steps[len(steps)-1].RatePerS
	switch {
	case high < len(steps) && steps[high].Runs == 0 && steps[high].Probes < failedProbes:
		return steps[high].RatePerS, false, true
	case high == len(steps) && top < s.MaxPerS:
		return min(onGrid(2*top), s.MaxPerS), false, true
	case low < 0 && !analysis.AtMinRate(steps, s):
		return max(onGrid(bottom/2), s.MinPerS), false, true
	}
	for _, i := range []int{low, high - 1} {
		if i < 0 || i+1 >= len(steps) {
			continue
		}
		below, above := steps[i].RatePerS, steps[i+1].RatePerS
		if middle := onGrid(math.Sqrt(below * above)); below < middle && middle < above {
			return middle, false, true
		}
	}
	for _, i := range []int{low, high} {
		// An invalid run does not count toward the rounds that it takes to meet an SLO.
		if i >= 0 && i < len(steps) && (steps[i].Runs < s.Rounds || i == low && steps[i].Doubt == results.DoubtRounds) {
			return steps[i].RatePerS, true, true
		}
	}
	return 0, false, false
}

// grid lists the rates that a search tries within each power of ten. They are the R10 series of preferred
// numbers (ISO 3), rounded to two digits, and are about 25 % apart. A finer grid would not help, because on a
// shared machine the highest sustainable rate varies that much from one search to the next.
var grid = []float64{10, 13, 16, 20, 25, 32, 40, 50, 63, 80}

// onGrid returns the nearest rate of the grid.
func onGrid(rate float64) float64 {
	k := math.Round(10 * math.Log10(rate))
	decade := math.Floor(k / 10)
	return grid[int(k-10*decade)] * math.Pow10(int(decade)) / 10
}

// remainingRuns estimates how many long runs a search still needs.
func remainingRuns(steps []results.Step, s results.Search) int {
	if _, _, ok := next(steps, s); !ok {
		return 0
	}
	remaining := 2 * s.Rounds
	low, high := analysis.Bracket(steps)
	for _, i := range []int{low, high} {
		if i >= 0 && i < len(steps) {
			remaining -= steps[i].Runs
		}
	}
	return max(remaining, 1)
}
