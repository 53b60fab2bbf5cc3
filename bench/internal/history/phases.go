package history

import (
	"lockcost/results"
	"lockcost/results/hlog"
)

// Timed has one trial's operations, and the moments that divide the trial.
type Timed struct {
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
func Phases(trials []Timed) map[results.Phase]results.Span {
	responses := make(map[results.Phase]*hlog.Histogram)
	for _, t := range trials {
		for i := range t.Ops {
			o := &t.Ops[i]
			if !o.granted() {
				continue
			}
			phase := t.phase(o.Acquire.InvokedNS)
			if responses[phase] == nil {
				responses[phase] = hlog.NewHistogram()
			}
			responses[phase].Record(o.response())
		}
	}
	spans := make(map[results.Phase]results.Span, len(responses))
	for phase, response := range responses {
		spans[phase] = response.Span()
	}
	return spans
}

func (t *Timed) phase(invokedNS int64) results.Phase {
	switch {
	case t.FaultNS < 0 || invokedNS < t.FaultNS:
		return results.Before
	case invokedNS < t.DuringEndNS:
		return results.During
	}
	return results.After
}

func (o *Op) response() int64 { return o.Acquire.ReturnedNS - o.Acquire.InvokedNS }
