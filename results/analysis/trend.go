package analysis

import (
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"lockcost/results"
)

// Trend is one path at each RTT of a series.
type Trend struct {
	Name  string
	Paths []results.Path // ordered by RTT
	Fit   *Fit           // nil with fewer than three trustworthy points
}

// Fit is the least-squares line P50 = InterceptNS + Slope × RTT. The slope estimates
// the number of round trips.
type Fit struct {
	InterceptNS, Slope float64
	MaxResidualNS      float64
}

// Trends splits a summarized series by path.
func Trends(s results.Series) (trends []Trend) {
	for _, p := range s.Paths {
		if p.Control || !p.Measures(s.Span()) {
			continue
		}
		i := slices.IndexFunc(trends, func(t Trend) bool { return t.Name == p.Name() })
		if i < 0 {
			i = len(trends)
			trends = append(trends, Trend{Name: p.Name()})
		}
		trends[i].Paths = append(trends[i].Paths, p)
	}
	for i, t := range trends {
		trends[i].Fit = fit(t.Paths, s.Hop, s.Span())
	}
	return trends
}

func fit(paths []results.Path, hop results.Hop, span results.SpanName) *Fit {
	var xs, ys []float64
	for _, p := range paths {
		if l, ok := p.Summary[span][results.P50]; ok && Problem(p, span) == "" {
			xs = append(xs, float64(p.RTT(hop)))
			ys = append(ys, float64(l.ValueNS))
		}
	}
	if len(xs) < 3 {
		return nil
	}
	var f Fit
	f.InterceptNS, f.Slope = stat.LinearRegression(xs, ys, nil, false)
	for i, x := range xs {
		f.MaxResidualNS = max(f.MaxResidualNS, math.Abs(ys[i]-f.InterceptNS-f.Slope*x))
	}
	return &f
}
