package drill

import (
	"fmt"
	"iter"
	"slices"
	"sync"

	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/bench/safety/internal/judge"
	"lockcost/bench/safety/internal/traffic"
	"lockcost/env"
	"lockcost/results/safety"
	"lockcost/workloads"
)

// pathRun is one path in a drill. It has its own range of orders, and therefore its own keys.
type pathRun struct {
	workloads.Path
	traffic    *traffic.Traffic
	prefix     string
	shards     []env.Shard // nil without a cluster
	firstOrder int64
	expired    int64 // how many contests could not start in time; set when the load ends
	unseen     bool  // see safety.DrillPath.Unseen

	mu      sync.Mutex
	orders  int64 // number of orders used so far
	tally   judge.Tally
	history *history.Writer
}

// record saves and checks a contest.
func (p *pathRun) record(contest []history.Op) {
	order := contest[0].Order
	shard := 0
	if p.shards != nil {
		slot := env.KeySlot(p.StoredKey(p.prefix, client.Key(p.prefix, order)))
		shard = slices.IndexFunc(p.shards, func(s env.Shard) bool { return s.Owns(slot) })
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.orders = max(p.orders, order-p.firstOrder+1)
	p.history.Append(contest)
	p.tally.Add(contest, shard)
}

// counts are running totals of a path's finished contests.
type counts struct{ granted, failed, lost int64 }

func (p *pathRun) counts() counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return counts{p.tally.Granted, p.tally.Failed, p.tally.Lost}
}

func (p *pathRun) baselineError() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.tally.BaselineError(); err != nil {
		return fmt.Errorf("path %s: %w", p.Label(), err)
	}
	return nil
}

// finish completes the history and returns the result. The load must have ended.
func (p *pathRun) finish(d *safety.Drill) (safety.DrillPath, error) {
	result := p.tally.Result(d, p.Label())
	result.Unseen = p.unseen
	if p.expired > 0 {
		result.Errors[safety.DriverOverloaded] = p.expired
	}
	return result, p.history.Close(judge.DrillHeader(d, p.Label()))
}

// lockNames yields the name of every lock that the paths requested.
func lockNames(paths ...*pathRun) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, p := range paths {
			for i := range p.orders {
				if !yield(client.Key(p.prefix, p.firstOrder+i)) {
					return
				}
			}
		}
	}
}
