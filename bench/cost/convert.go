package cost

import (
	"slices"
	"time"

	"lockcost/bench/cost/internal/job"
	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/workloads"
)

// toRuns converts the recordings of one schedule to runs. It does not set their verdicts.
func toRuns(recordings []*load.Recording, round int) []results.Run {
	var offered int64
	for _, r := range recordings {
		offered += r.Offered
	}
	runs := make([]results.Run, len(recordings))
	for i, r := range recordings {
		runs[i] = results.Run{
			Round: round, Interleaved: len(recordings), StartedAt: r.WindowStart.UTC(), Interrupted: r.Interrupted,
			Offered: r.Offered, Completed: r.Completed, Expired: r.Expired, Granted: r.Done,
			Held: r.Refused[job.KindHeld], Unreplicated: r.Refused[job.KindUnreplicated], Errors: r.Failed,
			TimedOut: r.TimedOut, FailedAfterAcquire: r.FailedLate, TimedOutAfterAcquire: r.TimedOutLate,
			Spans: r.Recorded, Driver: r.Stats,
		}
		if r.Window > 0 && offered > 0 {
			// InWindow counts the operations of all paths, because they share the servers' backlog. Divide it in
			// proportion to the operations that each path was offered, but blame no path for more than it left unfinished.
			completed := max(float64(r.InWindow)*float64(r.Offered)/float64(offered), float64(r.OnTime))
			runs[i].AchievedPerS = completed * float64(len(recordings)) / r.Window.Seconds()
		}
	}
	return runs
}

func toPath(p workloads.Path) results.Path {
	return results.Path{Path: p.Name, Options: p.Options(), Kind: results.Kind(p.Kind), Control: p.Control,
		Runs: []results.Run{}}
}

// entry returns the results.Path for the schedule's i-th path, without any runs.
func (s Schedule) entry(i int) results.Path {
	entry := toPath(s.Paths[i])
	entry.Conditions = s.Conditions
	return entry
}

func (p Plan) record() results.Plan {
	plan := results.Plan{
		Effect: results.EffectNone, RatePerS: p.Rate,
		DurationNS: int64(p.Duration), JobDurationNS: int64(p.JobDuration),
		WarmupNS: int64(p.Warmup), SliceNS: int64(p.Slice), Rounds: p.Rounds,
		Arrivals: string(p.Arrivals), Workers: p.workers(p.Rate), OpTimeoutNS: int64(p.OpTimeout),
		Seed: p.Seed, TTLNS: int64(p.TTL), HoldNS: int64(p.Hold),
		Durability:       string(p.Durability),
		AcquireTimeoutNS: int64(p.AcquireTimeout),
		WaitReplicas:     p.WaitReplicas, WaitTimeoutNS: int64(p.WaitTimeout),
		Networks: p.Networks(), LedgerSync: p.LedgerSync,
		CallsProvider: p.callsProvider(), Instances: p.Instances, Pool: p.Pool,
	}
	if p.Ledger {
		plan.Effect = results.EffectCharge
	}
	if slices.ContainsFunc(p.ClientRTTs, func(rtt time.Duration) bool { return rtt > 0 }) {
		plan.ClientDelay = "timer"
		if p.clientProxy() {
			plan.ClientDelay = "proxy"
		}
	}
	if p.Keys > 0 {
		plan.Keys, plan.HotShare, plan.Utilizations = p.Keys, p.HotShare, p.Utilizations
	}
	if p.Utilizations != nil {
		plan.RatePerS, plan.Workers = 0, p.Workers
	}
	plan.Driver, plan.Drivers, plan.RunID = p.Share.Number, p.Share.Count, p.Share.id
	for _, path := range p.measured() {
		plan.Paths = append(plan.Paths, path.Label())
	}
	return plan
}
