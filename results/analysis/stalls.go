package analysis

import (
	"cmp"
	"math"
	"slices"
	"time"

	"lockcost/results"
)

const (
	// stallFactor is how many times a path's normal P99 an operation must take to count
	// as stalled.
	stallFactor = 2
	// maxNormalTail caps the normal P99 at a multiple of P50, for runs in which every
	// round has a stall.
	maxNormalTail = 10
	// stallRange keeps short blips out of the count of far longer stalls.
	stallRange = 10
	// longStall is worth a mention even if it does not reach the P99.
	longStall = 100 * time.Millisecond
)

// Stalls describes the server stalls in one metric.
type Stalls struct {
	Count     int  // of those that took at least a tenth of LongestNS
	Truncated bool // a run had more than it could record, so Count is a lower bound
	LongestNS int64
	Affected  []string // path names
	// Worst is the path whose P99 the stalls raised most. It is nil if they doubled none.
	Worst *results.Path
}

// Significant reports whether a summary must mention the stalls.
func (s Stalls) Significant() bool { return s.Worst != nil || s.LongestNS >= int64(longStall) }

// FindStalls counts the stalls of summarized paths. A stall that spans the slices of
// several paths counts once.
func FindStalls(paths []*results.Path, span results.SpanName) Stalls {
	paths = slices.DeleteFunc(slices.Clone(paths), func(p *results.Path) bool {
		return !p.Measures(span) || normalP99(p, span) == 0
	})
	var found Stalls
	var all []results.Stall // with Unix times
	for _, p := range paths {
		for _, run := range p.Usable() {
			for _, s := range stallsAbove(run, span, stallFactor*normalP99(p, span)) {
				found.LongestNS = max(found.LongestNS, s.LatencyNS)
			}
		}
	}
	worst := float64(stallFactor)
	for _, p := range paths {
		p99 := p.Summary[span][results.P99]
		normal := normalP99(p, span)
		if factor := float64(p99.LowNS) / float64(normal); factor > worst && !p.Control {
			worst, found.Worst = factor, p
		}
		for _, run := range p.Usable() {
			stalls := stallsAbove(run, span, max(stallFactor*normal, found.LongestNS/stallRange))
			all = append(all, stalls...)
			found.Truncated = found.Truncated || len(stalls) >= results.MaxStalls
			if len(stalls) > 0 && !slices.Contains(found.Affected, p.Name()) {
				found.Affected = append(found.Affected, p.Name())
			}
		}
	}
	slices.SortFunc(all, func(a, b results.Stall) int { return cmp.Compare(a.StartNS, b.StartNS) })
	end := int64(math.MinInt64)
	for _, s := range all {
		if s.StartNS >= end {
			found.Count++
		}
		end = max(end, s.StartNS+s.LatencyNS)
	}
	return found
}

// normalP99 estimates the path's P99 without stalls. It returns 0 without samples.
func normalP99(p *results.Path, span results.SpanName) int64 {
	limit := maxNormalTail * p.Summary[span][results.P50].ValueNS
	return min(limit, cmp.Or(p.Summary[span][results.P99].TypicalNS, limit))
}

func stallsAbove(run results.Run, span results.SpanName, ns int64) (stalls []results.Stall) {
	for _, s := range run.Spans[span].Stalls {
		if s.LatencyNS > ns {
			s.StartNS += run.StartedAt.UnixNano()
			stalls = append(stalls, s)
		}
	}
	return stalls
}
