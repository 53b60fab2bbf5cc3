package testbed

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// These values control the warm-up. It is needed because a JVM uses several times as much CPU time as in
// production until its JIT compiler has run.
const (
	maxWarmUp         = 20 * time.Second
	warmUpConcurrency = 16
)

// warmUp warms up the JVMs among the servers that lockcost started, and every lock client
// in another language. It returns notes for the record.
func warmUp(ctx context.Context, s servers, paths []workloads.Path,
	watch func(step string)) (notes []string, err error) {
	length := s.plan.warmUpTime()
	for _, service := range workloads.Services() {
		if service.WarmupTarget == "" || !s.Stack.Owned || !s.plan.Uses(service) {
			continue
		}
		path, err := workloads.Find(service.Path)
		if err != nil {
			return nil, err
		}
		watch(fmt.Sprintf("warming up %s for %v", service.WarmupTarget, length))
		if err := warmUpPath(ctx, s, path, results.Network{}, length); err != nil {
			return nil, err
		}
		notes = append(notes, fmt.Sprintf("%s were warmed up for %v before the first round.", service.WarmupTarget, length))
	}
	if !s.plan.hasClients() {
		return notes, nil
	}
	// Warm up on every network, because a lock library that connects through a proxy runs in a separate
	// process.
	for _, network := range s.plan.Networks() {
		for _, path := range clientsOf(paths) {
			watch(fmt.Sprintf("warming up %s for %v", path.Label(), length))
			if err := warmUpPath(ctx, s, path, network, length); err != nil {
				return nil, err
			}
		}
	}
	where := "on all CPUs"
	if place := placement.Current(); place.Pinned {
		where = "with the driver on CPU " + placement.Format(place.Driver)
	}
	return append(notes, fmt.Sprintf("The lock clients ran %s and were warmed up for %v. The driver did not spin.",
		where, length)), nil
}

// warmUpTime returns for how long each server and each lock client is warmed up.
func (p Plan) warmUpTime() time.Duration {
	return min(maxWarmUp, time.Duration(p.Rounds)*(p.WarmupUnder(latency.Conditions{})+p.Duration))
}

// ClientWarmUpTime returns for how long the lock clients are warmed up in all.
func (p Plan) ClientWarmUpTime() time.Duration {
	if p.Share.Count > 0 { // see Testbed.prepare
		return 0
	}
	return time.Duration(len(p.Networks())*len(clientsOf(p.Paths))) * p.warmUpTime()
}

// clientsOf returns one path for each lock client.
func clientsOf(paths []workloads.Path) (clients []workloads.Path) {
	for i, path := range paths {
		if path.Client() != nil && !slices.ContainsFunc(paths[:i], path.SharesClient) {
			clients = append(clients, path)
		}
	}
	return clients
}

// warmUpPath acquires and releases locks as fast as it can.
func warmUpPath(ctx context.Context, s servers, path workloads.Path, n results.Network, length time.Duration) error {
	conditions := latency.Conditions{RatePerS: s.plan.Rate, Effect: latency.EffectNone, Network: n}
	settings := s.settings(conditions)
	open, err := s.open(ctx, conditions, path)
	if err != nil {
		return err
	}
	defer open.close()
	ctx, cancel := context.WithTimeout(ctx, length)
	defer cancel()
	var workers sync.WaitGroup
	for range warmUpConcurrency {
		workers.Go(func() {
			for ctx.Err() == nil {
				key := settings.Clients.ScratchKey(settings.Prefix)
				if lease, err := open[0].Locker.TryLock(ctx, key, s.plan.TTL); err == nil {
					_ = lease.Unlock(ctx) // if something is wrong, the measured runs will show it
				}
			}
		})
	}
	workers.Wait()
	return nil
}
