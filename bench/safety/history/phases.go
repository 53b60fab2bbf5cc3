package history

import (
	"lockcost/results"
	"lockcost/results/hlog"
)

// History is a header with its operations.
type History struct {
	Header
	Ops []Op
}

// Phases returns the latency of granted acquisitions before, during and after the fault.
// An acquisition belongs to the phase in which it was invoked; "during" is
// [FaultNS, RecoveryNS). Phases without grants are omitted.
//
// Latency counts from the invocation. There is no coordinated omission, because operations
// never wait for a worker here; those that could not start in time are counted as expired.
func Phases(t History) map[results.Phase]results.Span {
	latencies := make(map[results.Phase]*hlog.Histogram)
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
	case invokedNS < t.RecoveryNS:
		return results.During
	}
	return results.After
}

func (o *Op) latency() int64 { return o.Acquire.ReturnedNS - o.Acquire.InvokedNS }
