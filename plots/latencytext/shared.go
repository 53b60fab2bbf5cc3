package latencytext

import (
	"fmt"
	"slices"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

func blocksConnection(c latency.Capacity) bool { return c.Shared && c.WaitsForReplicas }

// Connections says for which kind of client the verdict on WAIT holds. For a shared connection it names the way out. It
// returns "" if no path sends WAIT through lockcost's own client.
func (s Sweep) Connections() string {
	var sentences []string
	for _, c := range s.Capacity {
		i := slices.IndexFunc(s.Capacity, func(other latency.Capacity) bool { return other.Name == c.OnOwnPool })
		if !blocksConnection(c) || c.LockOf != c.Name || i < 0 {
			continue
		}
		size := ""
		if n := max(s.Capacity[i].Pool, s.Capacity[i].LockPool.Size); n > 0 {
			size = " of " + units.Count(n, "connection")
		}
		format := "To keep the shared connection free, give WAIT its own pool%s in each instance."
		if outcome, _ := analysis.Verdict(s.Capacity[i], s.Plan.Sweep.RatesPerS); outcome != latency.SLOMet {
			format = "A pool%s for WAIT in each instance keeps the shared connection free, but did not meet the SLO."
		}
		sentences = append(sentences, fmt.Sprintf(format, size))
	}
	waits := func(c latency.Capacity) bool {
		return c.WaitTimeoutNS > 0
	}
	if !slices.ContainsFunc(s.Capacity, blocksConnection) && slices.ContainsFunc(s.Capacity, waits) {
		return "WAIT was measured on a pool, and is slower on the shared connection of Lettuce (Spring Boot) or ioredis."
	}
	return text.JoinNonEmpty(" ", sentences...)
}

// otherCommands says in one sentence what a path that blocks a shared connection does to the rest of the service.
func (s Sweep) otherCommands(c latency.Capacity) string {
	peak := s.Plan.Sweep.Peak()
	sentence := "Every other command on the shared connection waits behind WAIT"
	switch step := c.Lock.At(peak); {
	case step.PlainP99NS == 0 || step.Bottleneck.Local():
	case step.Overloaded:
		sentence += fmt.Sprintf(", and at %s takes more than %s", perSecond(step.RatePerS), units.Duration(step.PlainP99NS))
	default:
		sentence += fmt.Sprintf(", and at %s without further lag takes %s at P99",
			perSecond(step.RatePerS), units.Duration(step.PlainP99NS))
	}
	return sentence + "."
}
