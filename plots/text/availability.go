package text

import (
	"fmt"
	"math"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// CrashTables shows the measured effect of one crash, in a table for each setup.
func CrashTables(crashes []analysis.Crash) []Section {
	var setups []analysis.CrashSetup
	var tables []Section
	for _, c := range crashes {
		if !slices.Contains(setups, c.CrashSetup) {
			setups = append(setups, c.CrashSetup)
			tables = append(tables, Section{
				Title: "One lock server killed under load (" + CrashSetup(c.CrashSetup) + ")",
				Rows:  [][]string{{"path", "jobs/s", "hold", "trials", "outage", "locks at risk", "orphaned", "lost"}},
			})
		}
		t := &tables[slices.Index(setups, c.CrashSetup)]
		t.Rows = append(t.Rows, []string{
			Code(c.Path), units.Rate(c.JobsPerS), time.Duration(c.HoldNS).String(), fmt.Sprint(c.Trials),
			Outage(c), MeanCount(c.Held), optionalCount(c.Orphaned), optionalCount(c.Lost),
		})
	}
	return tables
}

// CrashSetup describes the servers' settings: "1 replica, down-after 500ms, TTL 30s".
func CrashSetup(s analysis.CrashSetup) string {
	var parts []string
	if s.Replicas > 0 {
		parts = append(parts, units.Count(s.Replicas, "replica"), results.DownAfterName(s.Cluster)+" "+
			time.Duration(s.DownAfterNS).String())
	}
	if s.ReplicaRTTNS > 0 {
		parts = append(parts, "replica RTT "+time.Duration(s.ReplicaRTTNS).String())
	}
	return JoinNonEmpty(", ", append(parts, "TTL "+time.Duration(s.TTLNS).String())...)
}

// Outage describes how long no lock was granted.
func Outage(c analysis.Crash) string {
	switch {
	case c.NeedsOperator:
		return "until an operator acts"
	case c.OutageOpen:
		return "over " + units.Duration(c.OutageNS)
	case 2*c.OutageMaxNS > 3*c.OutageNS: // the median alone would hide a slow failover
		return units.Duration(c.OutageNS) + ", worst " + units.Duration(c.OutageMaxNS)
	}
	return units.Duration(c.OutageNS)
}

// MeanCount formats a mean of counts, with a decimal only below ten.
func MeanCount(n float64) string {
	if n < 10 {
		return units.Rate(math.Round(n*10) / 10)
	}
	return units.Rate(math.Round(n))
}

func optionalCount(n *float64) string {
	if n == nil {
		return absent
	}
	return MeanCount(*n)
}

// Blockages explains why orders stayed unpaid.
func Blockages(all []analysis.Blockage) Section {
	t := Section{Title: "Orders still unpaid after the fault has healed and clients have retried"}
	for _, b := range all {
		t.Notes = append(t.Notes, PathNames(b.Paths)+": "+BlockageCause(b)+".")
	}
	return t
}

// PathNames lists a few paths, and counts many.
func PathNames(paths []string) string {
	if len(paths) > 6 {
		return units.Count(len(paths), "path")
	}
	return List(paths, "and")
}

// BlockageCause describes what blocks the orders, and until when.
func BlockageCause(b analysis.Blockage) string {
	switch b.Cause {
	case results.BlockedByNoReplica:
		return "if a failover leaves no replica, nothing is granted until an operator restores one"
	case results.BlockedByStaleToken:
		return "if the token counter falls back, orders with a higher token reject valid holders " +
			"until it catches up or an operator raises it"
	case results.BlockedByOrphanedLock:
		return fmt.Sprintf("an orphaned lock still blocked its order after %v (TTL %v)",
			time.Duration(b.RetryNS), time.Duration(b.TTLNS))
	case results.BlockedByClaim:
		return fmt.Sprintf("a pending claim still blocked its order after %v", time.Duration(b.RetryNS))
	case results.BlockedByLateAck:
		return fmt.Sprintf("a replica was up, but for %v it acknowledged no retry in time",
			time.Duration(b.RetryNS))
	}
	return fmt.Sprintf("retries still failed with errors after %v", time.Duration(b.RetryNS))
}
