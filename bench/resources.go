package bench

import (
	"context"
	"math"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/usage"
	"lockcost/results"
	"lockcost/workloads"
)

// resourceWatch measures server and connection pool usage while one path runs alone.
type resourceWatch struct {
	meter   *usage.Meter
	before  usage.Usage
	pools   pools
	session *workloads.Session
	start   workloads.RoundTrips
}

func watchResources(ctx context.Context, meter *usage.Meter, session *workloads.Session) *resourceWatch {
	return &resourceWatch{
		meter: meter, before: meter.Read(ctx), session: session, start: session.RoundTrips(),
		pools: newPools(
			poolUsage{name: results.LockPool, size: session.PoolSize, inUse: session.LockInUse},
			poolUsage{name: results.LedgerPool, size: session.LedgerPoolSize, inUse: session.LedgerInUse},
		),
	}
}

func (w *resourceWatch) end(ctx context.Context, recording *load.Recording, drivers int, run *results.Run) {
	run.Resources = toResources(w.meter.Read(ctx).Since(w.before), recording, drivers)
	run.Connections = w.pools.results()
	perOp := func(from, to *int64) *float64 {
		if to == nil || recording.Slots == 0 {
			return nil
		}
		return new(float64(*to-*from) / float64(recording.Slots))
	}
	end := w.session.RoundTrips()
	run.RedisRoundTrips, run.LedgerRoundTrips = perOp(w.start.Redis, end.Redis), perOp(w.start.Ledger, end.Ledger)
}

// toResources returns resource usage per operation, including the warm-up. The servers'
// counters include the load of all drivers.
func toResources(used usage.Usage, recording *load.Recording, drivers int) map[string]results.Resources {
	if recording.Slots == 0 {
		return nil
	}
	var driver results.Resources
	if recording.InWindow > 0 { // the driver's CPU time was measured in the window
		cpu := float64(recording.Stats.CPUNS) / float64(recording.InWindow)
		driver.CPUNS = &cpu
	}
	all := map[string]results.Resources{results.DriverResources: driver}
	for name, reading := range used {
		all[name] = perOperation(reading, float64(recording.Slots)*float64(drivers))
	}
	return all
}

// resourceKeys names the counters as results.Resources does.
var resourceKeys = map[env.Counter]string{
	env.CPU: "cpu_ns_per_op", env.BytesIn: "bytes_in_per_op", env.BytesOut: "bytes_out_per_op",
	env.Commands: "commands_per_op", env.Replication: "replication_bytes_per_op", env.Fsyncs: "fsyncs_per_op",
	env.Waits: "waits_per_op", env.Commits: "commits_per_op",
}

// perOperation divides a server's reading by n operations.
func perOperation(reading env.Reading, n float64) results.Resources {
	perOp := func(c env.Counter) *float64 {
		v, ok := reading.Values[c]
		if !ok {
			return nil
		}
		v /= n
		return &v
	}
	r := results.Resources{
		CPUNS: perOp(env.CPU), BytesIn: perOp(env.BytesIn), BytesOut: perOp(env.BytesOut), Commands: perOp(env.Commands),
		ReplicationBytes: perOp(env.Replication), Fsyncs: perOp(env.Fsyncs), Commits: perOp(env.Commits),
		Waits: perOp(env.Waits),
	}
	for c, reason := range reading.Unknown {
		if r.Unknown == nil {
			r.Unknown = map[string]string{}
		}
		r.Unknown[resourceKeys[c]] = reason
	}
	return r
}

// pools samples the connections in use of each pool.
type pools []poolUsage

type poolUsage struct {
	name   string
	size   int
	inUse  func() int
	counts []int64 // by number of connections
}

func newPools(all ...poolUsage) (used pools) {
	for _, p := range all {
		if p.size > 0 {
			p.counts = make([]int64, p.size+1)
			used = append(used, p)
		}
	}
	return used
}

func (all pools) sample() {
	for _, p := range all {
		p.counts[min(p.inUse(), p.size)]++
	}
}

// results summarizes the samples by pool name.
func (all pools) results() map[string]results.Connections {
	found := map[string]results.Connections{}
	for _, p := range all {
		c := results.Connections{Pool: p.size}
		for n, count := range p.counts {
			c.Samples += count
			c.Mean += float64(n) * float64(count)
			if count > 0 {
				c.Max = n
			}
		}
		if c.Samples == 0 {
			continue
		}
		c.Mean /= float64(c.Samples)
		c.P50 = p.quantile(results.P50, c.Samples)
		if c.Samples >= results.MinSamples(results.P999) {
			high := p.quantile(results.P999, c.Samples)
			c.P999 = &high
		}
		found[p.name] = c
	}
	return found
}

func (p poolUsage) quantile(q results.Percentile, samples int64) int {
	need, seen := int64(math.Ceil(q.Quantile()*float64(samples))), int64(0)
	for n, count := range p.counts {
		if seen += count; seen >= need {
			return n
		}
	}
	return p.size
}
