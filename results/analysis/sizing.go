package analysis

import (
	"slices"

	"gonum.org/v1/gonum/stat/distuv"

	"lockcost/results"
)

// Sizing is what a path needs at a planned rate. It has only what was measured.
type Sizing struct {
	// MeasuredPerS is the rate at which the servers' load was measured.
	MeasuredPerS float64 `json:"measured_rate_per_s"`
	// Connections is the size that each pool needs at the planned rate, so that for
	// 99.9 % of the time no operation waits for a connection. The keys are LockPool
	// and LedgerPool.
	Connections map[string]int `json:"connections"`
	// Servers is the load at MeasuredPerS, by role (RoleOf). Servers of one role
	// are added up.
	Servers map[results.Role]ServerLoad `json:"servers"`
}

// ServerLoad is resource usage per second. Unmeasured fields are nil.
type ServerLoad struct {
	Cores *float64 `json:"cores"`
	// BytesPerS counts all bytes received and sent, including replication.
	BytesPerS *float64 `json:"bytes_per_s"`
}

// SizeFor returns what the path needs at ratePerS, computed from its solo runs. It
// returns nil unless all of them did the whole job and kept up: the lock alone uses
// too little, and a backlog uses every connection there is.
func SizeFor(p results.Path, ratePerS float64) *Sizing {
	runs := soloRuns(p)
	measuredPerS := p.RatePerS
	incomplete := func(r results.Run) bool {
		return r.Verdict != results.Valid || float64(r.Granted) < minAchievedRatio*float64(r.Offered)
	}
	if p.Effect != results.EffectCharge || len(runs) == 0 || slices.ContainsFunc(runs, incomplete) {
		return nil
	}
	s := &Sizing{MeasuredPerS: measuredPerS, Connections: map[string]int{}, Servers: map[results.Role]ServerLoad{}}
	for _, pool := range []string{results.LockPool, results.LedgerPool} {
		if n := connections(runs, pool, ratePerS/measuredPerS); n > 0 {
			s.Connections[pool] = n
		}
	}
	for role, used := range ResourcesByRole(p) {
		if role == results.RoleDriver {
			continue
		}
		var load ServerLoad
		if used.CPUNS != nil {
			load.Cores = new(*used.CPUNS * measuredPerS / 1e9)
		}
		if used.BytesIn != nil && used.BytesOut != nil {
			bytes := *used.BytesIn + *used.BytesOut
			if used.ReplicationBytes != nil {
				bytes += *used.ReplicationBytes
			}
			load.BytesPerS = new(bytes * measuredPerS)
		}
		s.Servers[role] = load
	}
	if len(s.Connections)+len(s.Servers) == 0 {
		return nil
	}
	return s
}

// connections returns the size that the pool needs at scale times the rate of the
// runs, or 0 if its use was not measured. By Little's law, the mean number in use
// is the rate times the time that an operation holds a connection. If operations
// were independent, the number in use would have a Poisson distribution. But they
// stall together, so connections returns the measured P99.9 if that is higher.
func connections(runs []results.Run, pool string, scale float64) int {
	var mean float64
	var high []int
	sampled := 0
	for _, run := range runs {
		if c, ok := run.Connections[pool]; ok {
			mean, sampled = mean+c.Mean, sampled+1
			if c.P999 != nil {
				high = append(high, *c.P999)
			}
		}
	}
	if sampled == 0 {
		return 0
	}
	need := max(1, poissonQuantile(scale*mean/float64(sampled), results.P999.Quantile()))
	if len(high) > 0 {
		slices.Sort(high)
		need = max(need, high[len(high)/2])
	}
	return need
}

// poissonQuantile returns the smallest n for which a Poisson variable with this
// mean is at most n with probability q or more. q must be below 1.
func poissonQuantile(mean, q float64) (n int) {
	if mean <= 0 {
		return 0
	}
	count := distuv.Poisson{Lambda: mean}
	for count.CDF(float64(n)) < q {
		n++
	}
	return n
}
