package history

import (
	"lockcost/results"
	"lockcost/results/hlog"
)

// History has one trial's operations, and the moments that divide the trial.
type History struct {
	Header
	Ops []Op
}

// Phases returns the responses of granted acquisitions before, during and after
// the fault. It puts the samples of all trials into one distribution, and does
// not average percentiles. An acquisition belongs to the phase in which it was
// invoked. The phase "during" includes the moment of the fault, but not
// DuringEndNS. Phases without grants are missing.
//
// A response goes from the invocation to the return. It does not begin at the
// due time, because operations never wait for a free worker here. Operations
// that could not start in time are counted separately, as expired.
func Phases(trials []History) map[results.Phase]results.Span {
	latencies := make(map[results.Phase]*hlog.Histogram)
	for _, t := range trials {
		for i := range t.Ops {
			o := &t.Ops[i]
			if !o.granted() {
				continue
			}
			phase := t.phase(o.Acquire.InvokedNS)
			if latencies[phase] == nil {
				latencies[phase] = hlog.NewHistogram()
			}
			latencies[phase].Record(o.latency())
		}
	}
	spans := make(map[results.Phase]results.Span, len(latencies))
	for phase, latency := range latencies {
		spans[phase] = latency.Span()
	}
	return spans
}

func (t *History) phase(invokedNS int64) results.Phase {
	switch {
	case t.FaultNS < 0 || invokedNS < t.FaultNS:
		return results.Before
	case invokedNS < t.DuringEndNS:
		return results.During
	}
	return results.After
}

func (o *Op) latency() int64 { return o.Acquire.ReturnedNS - o.Acquire.InvokedNS }
