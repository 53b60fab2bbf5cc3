package rounds

import (
	"fmt"
	"math"
	"time"

	"lockcost/bench/cost/testbed"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/results/units"
	"lockcost/workloads"
)

// A Load is what an experiment plans to send to the user's servers. Rates are jobs per second.
type Load struct {
	LowRate, HighRate float64
	LedgerRate        float64 // 0 unless only some jobs use the ledger
	Length            time.Duration
	Caveat            string // a clause about the length

	warmUp time.Duration // the part of Length that has no limit to its rate
}

// WithPreparation adds the load with which a testbed is calibrated and warmed up.
func (l Load) WithPreparation(p testbed.Plan, stack *env.Stack) Load {
	l.warmUp = p.ClientWarmUpTime()
	l.Length += l.warmUp + p.CalibrationTime(stack)
	return l
}

// String announces the load in a sentence or two.
func (l Load) String() string {
	rate := units.Rate(l.HighRate)
	if l.LowRate < l.HighRate {
		rate = units.Rate(l.LowRate) + " to " + rate
	}
	text := fmt.Sprintf("Your servers will get %s jobs a second for about %s%s.", rate, roughly(l.Length), l.Caveat)
	if l.LedgerRate > 0 {
		text += fmt.Sprintf(" Only %s a second use the ledger.", units.Rate(l.LedgerRate))
	}
	if l.warmUp > 0 {
		text += fmt.Sprintf(" For the first %s, the lock libraries warm up as fast as they can.", roughly(l.warmUp))
	}
	return text
}

func roughly(d time.Duration) string {
	if d > 2*time.Minute {
		return units.Count(int(math.Round(d.Minutes())), "minute")
	}
	return units.Count(int(math.Ceil(d.Seconds())), "second")
}

// PlannedLength returns for how long a round sends load if each path is measured for a duration, and none is
// overloaded.
func PlannedLength(p testbed.Plan, c latency.Conditions, paths []workloads.Path, duration time.Duration) time.Duration {
	var alone, shared time.Duration // numbers of schedules
	for _, path := range paths {
		if isolated(p, path, p.Entry(path, c), duration) {
			alone++
		} else {
			shared = 1
		}
	}
	return time.Duration(len(paths))*duration + (alone+shared)*p.Overhead(c)
}
