package analysis

import (
	"maps"
	"slices"

	"lockcost/results"
)

// ResourcesByRole returns the mean resource usage of the solo runs, summed by server role.
func ResourcesByRole(p results.Path) map[results.Role]results.Resources {
	return MeanResources(soloRuns(p), results.RoleOf)
}

// soloRuns returns the runs in which the path had the servers to itself.
func soloRuns(p results.Path) []results.Run {
	runs := slices.DeleteFunc(p.Usable(), func(r results.Run) bool { return r.Interleaved > 1 || r.Interrupted })
	if len(runs) == 0 && p.Solo != nil && p.Solo.Verdict != results.Invalid {
		return []results.Run{*p.Solo}
	}
	return runs
}

// Work counts the round trips and commits of one job. A count is nil if it is unknown.
type Work struct {
	RedisRoundTrips   *int // counted by the client
	ReplicaRoundTrips *int // calls of WAIT or WAITAOF, counted by the primary
	LedgerRoundTrips  *int // counted by the client
	Commits           *int // counted by the ledger, if lockcost started it
}

// WorkOf returns the work of one job, from a solo run in which nearly every job succeeded.
func WorkOf(p results.Path) Work {
	runs := soloRuns(p)
	if len(runs) == 0 && p.Solo != nil { // driver stalls invalidate times, but not counts
		runs = []results.Run{*p.Solo}
	}
	count := func(mean *float64) *int {
		if mean == nil {
			return nil
		}
		return new(int(round(*mean)))
	}
	for _, run := range runs {
		if float64(run.Granted) >= minAchievedRatio*float64(run.Offered) {
			used := MeanResources([]results.Run{run}, results.RoleOf)
			return Work{
				RedisRoundTrips: count(run.RedisRoundTrips), ReplicaRoundTrips: count(used[results.RolePrimary].Waits),
				LedgerRoundTrips: count(run.LedgerRoundTrips), Commits: count(used[results.RoleLedger].Commits),
			}
		}
	}
	return Work{}
}

// MeanResources averages resource usage over the runs that measured it, summing servers
// that map to the same name. A field is nil if any of its inputs is.
func MeanResources[K comparable](runs []results.Run, name func(server string) K) map[K]results.Resources {
	runs = slices.DeleteFunc(slices.Clone(runs), func(r results.Run) bool { return len(r.Resources) == 0 })
	if len(runs) == 0 {
		return nil
	}
	sums := map[K]results.Resources{}
	for _, run := range runs {
		for _, server := range slices.Sorted(maps.Keys(run.Resources)) {
			used := run.Resources[server]
			sum, seen := sums[name(server)]
			if !seen {
				sum.Unknown = used.Unknown
			}
			fields := used.Fields()
			for i, to := range sum.Fields() {
				from := *fields[i]
				switch {
				case from == nil:
					*to = nil
				case !seen:
					*to = new(*from / float64(len(runs)))
				case *to != nil:
					*to = new(**to + *from/float64(len(runs)))
				}
			}
			sums[name(server)] = sum
		}
	}
	return sums
}
