package testbed

import (
	"slices"
	"time"

	"lockcost/bench/cost/internal/durability"
	"lockcost/bench/cost/internal/job"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// Stored returns the plan in the form that a record stores.
func (p Plan) Stored() latency.Plan {
	plan := latency.Plan{
		Effect: latency.EffectNone, Instances: p.Instances,
		Pool: max(p.Pool, 0), SharedConnection: p.Pool == workloads.SharedPool,
		Load: latency.Load{
			RatePerS: p.Rate, DurationNS: int64(p.Duration),
			WarmupNS: int64(p.WarmupUnder(latency.Conditions{})), SliceNS: int64(minSlice), Rounds: p.Rounds,
			Arrivals: string(p.Arrivals), Workers: p.workers(p.Rate), OpTimeoutNS: int64(p.OpTimeout),
			Seed: p.Seed,
		},
		Locking: latency.Locking{
			TTLNS: int64(p.TTL), HoldNS: int64(p.Hold), AcquireTimeoutNS: int64(p.AcquireTimeout),
			WaitReplicas: p.WaitReplicas, WaitTimeoutNS: int64(p.WaitTimeout),
		},
		Stack: latency.Stack{
			Durability: string(p.Durability), Networks: p.Networks(), LedgerSync: p.LedgerSync,
			LacksSlowState: p.lacksSlowState,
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
		plan.Keys, plan.HotShare = p.Keys, p.HotShare
	}
	plan.Driver, plan.Drivers, plan.RunID = p.Share.Number, p.Share.Count, p.Share.ID
	for _, path := range p.Measured() {
		plan.Paths = append(plan.Paths, path.Label())
	}
	return plan
}

// StoredPlan returns Plan.Stored, together with what is known about the servers.
func (t *Testbed) StoredPlan() latency.Plan {
	plan := t.plan.Stored()
	plan.Env, plan.Replicas, plan.NotRun = t.Stack.Backend, t.replicas, t.skipped
	plan.Sentinels, plan.Shards = len(t.Stack.Redis.Sentinels), len(t.Stack.Redis.Shards)
	return plan
}

// Entries returns an entry for each path that can run under the conditions. An entry is the latency.Entry in
// which a record stores that path's rounds. It has none yet.
func (t *Testbed) Entries(c latency.Conditions) (entries []latency.Entry) {
	for _, path := range t.Paths {
		if path.NeedsLedger() && c.Effect != latency.EffectCharge || path.Control && c.LedgerSync {
			continue
		}
		entry := t.plan.Entry(path, c)
		entry.Durability = t.durability(path, c)
		entries = append(entries, entry)
	}
	return entries
}

// Entry returns as much of a path's entry as is known without the servers.
func (p Plan) Entry(path workloads.Path, c latency.Conditions) latency.Entry {
	entry := toEntry(path, c)
	if c.Effect == latency.EffectCharge && p.holdsConnection(path) {
		entry.HeldNS = int64(p.Hold)
	}
	return entry
}

// durability returns how many servers have the path's lock when it is granted, and whether the ledger syncs
// its commits. It returns nil for a control, and if there is neither a lock nor a ledger to describe.
func (t *Testbed) durability(path workloads.Path, c latency.Conditions) *latency.Durability {
	settings, replicas := t.settings(c), 0
	if t.replicas != nil {
		replicas = *t.replicas
	}
	// lockcost can see that a lock library sends WAIT, but not how many replicas it asks for, so assume one.
	if path.Client() != nil {
		settings.WaitReplicas = min(1, replicas)
	}
	d := durability.Of(path, t.Environment, settings)
	// t.Environment may not list the replicas of the user's own servers, so count them here.
	if d != nil && path.Service() == workloads.Redis {
		d.Nodes = max(d.Nodes, 1+replicas)
	}
	if d != nil && c.LedgerSync {
		d.Ledger = string(env.CommitSynced)
	}
	return d
}

// synced reports whether a server syncs to disk in every job of one of the schedule's paths.
func (t *Testbed) synced(s Schedule) bool {
	return slices.ContainsFunc(s.Paths, func(path workloads.Path) bool {
		d := t.durability(path, s.Conditions)
		return d != nil && (d.Disk > 0 || d.Ledger == string(env.CommitSynced))
	})
}

// Path returns the path that belongs to an entry, which must come from Entries.
func (t *Testbed) Path(entry latency.Entry) workloads.Path {
	return t.Paths[slices.IndexFunc(t.Paths, func(p workloads.Path) bool { return p.Label() == entry.Name() })]
}

// toEntry returns the entry of a path, without any rounds.
func toEntry(p workloads.Path, c latency.Conditions) latency.Entry {
	return latency.Entry{Path: p.Name, Options: p.Options(), Kind: results.Kind(p.Kind), Control: p.Control,
		WaitsForReplicas: p.WaitsForReplicas(), Conditions: c, Rounds: []latency.Round{}}
}

// toRounds converts the recordings of one schedule to rounds. It does not set their verdicts.
func toRounds(recordings []*load.Recording, c latency.Conditions, round int) []latency.Round {
	var offered int64
	for _, r := range recordings {
		offered += r.Offered
	}
	rounds := make([]latency.Round, len(recordings))
	for i, r := range recordings {
		rounds[i] = latency.Round{
			Number: round, Interleaved: len(recordings), StartedAt: r.WindowStart.UTC(),
			Interrupted: r.Interrupted, Spans: r.Recorded, Driver: r.Stats,
			Counts: toCounts(r.Counts),
		}
		if c.JobRatePerS > 0 {
			rounds[i].Whole, rounds[i].JobRatePerS = new(toCounts(r.Whole)), c.JobRatePerS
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

func toCounts(c load.Counts) latency.Counts {
	return latency.Counts{
		Offered: c.Offered, Completed: c.Completed, Expired: c.Expired, Granted: c.Done, Paused: c.Paused,
		Held: c.Refused[job.KindHeld], Unreplicated: c.Refused[job.KindUnreplicated], Errors: c.Failed,
		TimedOut: c.TimedOut, FailedAfterAcquire: c.FailedLate, TimedOutAfterAcquire: c.TimedOutLate,
	}
}
