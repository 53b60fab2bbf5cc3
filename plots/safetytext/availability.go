package safetytext

import (
	"fmt"
	"math"
	"slices"
	"time"

	"lockcost/plots/text"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// crashTables shows the measured effect of one crash, in a table for each setup.
func crashTables(f *safety.Failover) (tables []text.Section) {
	for _, crashes := range text.GroupBy(safety.Crashes(f), crashSetup) {
		rows := [][]string{{"path", "jobs/s", "hold", "trials", "outage", "locks at risk", "orphaned", "lost"}}
		for _, s := range crashes {
			mean := func(event safety.Event) string {
				if _, n := s.Occurrences(event); n > 0 {
					return meanCount(float64(*s.EventSum(event)) / float64(n))
				}
				return text.Absent
			}
			rows = append(rows, []string{
				text.Code(s.PathLabel()), units.Rate(s.RatePerS), time.Duration(s.HoldNS).String(),
				fmt.Sprint(len(s.Conclusive())), crashOutage(s), meanCount(safety.MeanHeld(s)), mean(safety.OrphanedLock),
				mean(safety.LostGrant),
			})
		}
		title := "One lock server killed under load (" + crashSetup(crashes[0]) + ")"
		tables = append(tables, text.Section{Title: title, Rows: rows})
	}
	return tables
}

// crashSetup describes the servers' settings: "1 replica, down-after 500ms, TTL 30s".
func crashSetup(s *safety.Scenario) (setup string) {
	if s.Replicas > 0 {
		name := "down-after"
		if s.Cluster {
			name = "node timeout"
		}
		setup = fmt.Sprintf("%s, %s %v, ", units.Count(s.Replicas, "replica"), name, time.Duration(s.DownAfterNS))
	}
	if s.ReplicaRTTNS > 0 {
		setup += fmt.Sprintf("replica RTT %v, ", time.Duration(s.ReplicaRTTNS))
	}
	return setup + "TTL " + time.Duration(s.TTLNS).String()
}

const untilOperator = "until an operator acts"

// crashOutage describes how long no lock was granted.
func crashOutage(s *safety.Scenario) string {
	switch median, worst := s.Times[safety.Outage], slices.Max(s.Durations(safety.Outage)); {
	case safety.NeedsOperator(s):
		return untilOperator
	case median.LowerBound:
		return "over " + units.Duration(median.MedianNS)
	case 2*worst > 3*median.MedianNS: // the median alone would hide a slow failover
		return units.Duration(median.MedianNS) + ", worst " + units.Duration(worst)
	default:
		return units.Duration(median.MedianNS)
	}
}

// meanCount formats a mean of counts, with a decimal only below ten.
func meanCount(n float64) string {
	if n < 10 {
		return units.Rate(math.Round(n*10) / 10)
	}
	return units.Rate(math.Round(n))
}

// blockages explains why orders stayed unpaid.
func blockages(f *safety.Failover) text.Section {
	t := text.Section{Title: "Orders still unpaid after the fault has healed and clients have retried"}
	for _, cause := range safety.Blockers {
		if b := safety.BlockageOf(f, cause); b.Paths != nil {
			t.Notes = append(t.Notes, fewPaths(b.Paths)+": "+blockageCause(cause, b)+".")
		}
	}
	return t
}

// fewPaths returns the names of the paths if there are few, and their number otherwise.
func fewPaths(paths []string) string {
	if len(paths) > 6 {
		return units.Count(len(paths), "path")
	}
	return text.List(paths, "and")
}

// blockageCause describes what blocks the orders, and until when.
func blockageCause(cause safety.Blocker, b safety.Blockage) string {
	switch cause {
	case safety.BlockedByNoReplica:
		return "if a failover leaves no replica, nothing is granted until an operator restores one"
	case safety.BlockedByStaleToken:
		return "if the token counter falls back, orders with a higher token reject valid holders " +
			"until it catches up or an operator raises it"
	case safety.BlockedByOrphanedLock:
		return fmt.Sprintf("an orphaned lock still blocked its order after %v (TTL %v)",
			time.Duration(b.RetryNS), time.Duration(b.TTLNS))
	case safety.BlockedByClaim:
		return fmt.Sprintf("a pending claim still blocked its order after %v", time.Duration(b.RetryNS))
	case safety.BlockedByLateAck:
		return fmt.Sprintf("a replica was up, but for %v it acknowledged no retry in time",
			time.Duration(b.RetryNS))
	}
	return fmt.Sprintf("retries still failed with errors after %v", time.Duration(b.RetryNS))
}
