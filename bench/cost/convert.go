package cost

import (
	"slices"
	"time"

	"lockcost/bench/cost/internal/job"
	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// toRounds converts the recordings of one schedule to rounds. It does not set their verdicts.
func toRounds(recordings []*load.Recording, round int) []latency.Round {
	var offered int64
	for _, r := range recordings {
		offered += r.Offered
	}
	rounds := make([]latency.Round, len(recordings))
	for i, r := range recordings {
		rounds[i] = latency.Round{
			Number: round, Interleaved: len(recordings), StartedAt: r.WindowStart.UTC(),
			Interrupted: r.Interrupted, Spans: r.Recorded, Driver: r.Stats,
			Counts: latency.Counts{
				Offered: r.Offered, Completed: r.Completed, Expired: r.Expired, Granted: r.Done,
				Held: r.Refused[job.KindHeld], Unreplicated: r.Refused[job.KindUnreplicated], Errors: r.Failed,
				TimedOut: r.TimedOut, FailedAfterAcquire: r.FailedLate, TimedOutAfterAcquire: r.TimedOutLate,
			},
		}
		if r.Window > 0 && offered > 0 {
			// InWindow counts the operations of all paths, because they share the servers' backlog. Divide it in
			// proportion to the operations that each path was offered, but blame no path for more than it left unfinished.
			completed := max(float64(r.InWindow)*float64(r.Offered)/float64(offered), float64(r.OnTime))
			rounds[i].AchievedPerS = completed * float64(len(recordings)) / r.Window.Seconds()
		}
	}
	return rounds
}

func toEntry(p workloads.Path) latency.Entry {
	return latency.Entry{Path: p.Name, Options: p.Options(), Kind: results.Kind(p.Kind), Control: p.Control,
		Rounds: []latency.Round{}}
}

// entry returns the latency.Entry for the schedule's i-th path, without any rounds.
func (s Schedule) entry(i int) latency.Entry {
	entry := toEntry(s.Paths[i])
	entry.Conditions = s.Conditions
	return entry
}

func (p Plan) record() latency.Plan {
	plan := latency.Plan{
		Effect: latency.EffectNone, Instances: p.Instances,
		Pool: max(p.Pool, 0), SharedConnection: p.Pool == workloads.SharedPool,
		Load: latency.Load{
			RatePerS: p.Rate, DurationNS: int64(p.Duration), JobDurationNS: int64(p.JobDuration),
			WarmupNS: int64(p.warmup(latency.Conditions{})), SliceNS: int64(minSlice), Rounds: p.Rounds,
			Arrivals: string(p.Arrivals), Workers: p.workers(p.Rate), OpTimeoutNS: int64(p.OpTimeout),
			Seed: p.Seed,
		},
		Locking: latency.Locking{
			TTLNS: int64(p.TTL), HoldNS: int64(p.Hold), AcquireTimeoutNS: int64(p.AcquireTimeout),
			WaitReplicas: p.WaitReplicas, WaitTimeoutNS: int64(p.WaitTimeout),
		},
		Stack: latency.Stack{
			Durability: string(p.Durability), Networks: p.Networks(), LedgerSync: p.LedgerSync,
		},
	}
	if p.Ledger {
		plan.Effect = latency.EffectCharge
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
