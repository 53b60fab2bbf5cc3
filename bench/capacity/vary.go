package capacity

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench"
	"lockcost/env"
	"lockcost/results"
)

// Variation is a hop and the RTTs to measure it at, in ascending order.
type Variation struct {
	Hop  results.Hop
	RTTs []time.Duration
}

// ParseVariation parses HOP=RTT,RTT,…, such as replica-rtt=0,1ms.
func ParseVariation(text string) (Variation, error) {
	name, list, ok := strings.Cut(text, "=")
	v := Variation{Hop: results.Hop(strings.TrimSpace(name))}
	if !slices.Contains(results.Hops, v.Hop) {
		return v, fmt.Errorf("--vary %s: only replica-rtt, ledger-rtt and client-rtt can be varied", text)
	}
	if !ok {
		return v, fmt.Errorf("--vary %s: the values are missing, as in replica-rtt=0,1ms,5ms", text)
	}
	for value := range strings.SplitSeq(list, ",") {
		rtt, err := time.ParseDuration(strings.TrimSpace(value))
		if err != nil {
			return v, fmt.Errorf("--vary %s: %q is not a duration such as 500us or 1ms", text, value)
		}
		v.RTTs = append(v.RTTs, rtt)
	}
	slices.Sort(v.RTTs)
	return v, nil
}

// apply returns the plan with a network for each RTT.
func (v Variation) apply(p bench.Plan) bench.Plan {
	*p.RTTs(v.Hop) = v.RTTs
	return p
}

func (v Variation) check(p bench.Plan) error {
	if len(v.RTTs) < 2 {
		return fmt.Errorf("--vary %s: give at least two values", v.Hop)
	}
	if err := v.apply(p).Check(); err != nil {
		return fmt.Errorf("--vary: %w", err)
	}
	return nil
}

// entries returns the paths at each RTT, with their solo runs.
func (v Variation) entries(ctx context.Context, p bench.Plan, t *bench.Testbed) (all []results.Path, err error) {
	for _, network := range v.apply(p).Networks() {
		entries, err := bench.MeasureSolo(ctx, t, p.Conditions(network))
		if err != nil {
			return nil, err
		}
		all = append(all, entries...)
	}
	return all, nil
}

// Spec returns the servers that the plan needs.
func (p Plan) Spec() env.Spec {
	spec := p.Plan.Spec()
	for _, v := range p.Vary {
		spec.Delays = spec.Delays || v.apply(p.Plan).Spec().Delays
	}
	return spec
}
