package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/provider"
)

// spec returns a specification that includes every kind of server that any trial of the plan starts.
func (p Plan) spec() env.Spec {
	spec := env.Spec{NoRedis: true}
	for _, path := range p.Paths {
		spec = spec.Merge(path.Needs(p.settings()))
	}
	if p.Uses(workloads.Redis) {
		spec = spec.Merge(env.Spec{Topology: p.Topology, Replicas: 1, Sentinels: p.Sentinels, DownAfter: p.DownAfter})
	}
	if p.endpoint() {
		spec.Sentinels = 0 // check the paths without Sentinels, since they will connect that way
	}
	spec.Ledger, spec.Pin = true, placement.Current().Pin()
	spec.RelaxedLedger = p.Service != nil // parallel trials would saturate a ledger that syncs its commits
	return spec
}

// start starts what all trials share. If that fails and SkipUnsupported is set,
// it tries each lock service separately and skips those that do not start.
func (p *Plan) start(ctx context.Context, servers env.Backend) (*sharedServers, error) {
	s, err := startShared(ctx, servers, p.spec())
	if err == nil || !p.SkipUnsupported || ctx.Err() != nil {
		return s, err
	}
	for _, service := range allServices {
		only := *p
		only.Paths = slices.DeleteFunc(slices.Clone(p.Paths), func(path workloads.Path) bool {
			return path.Service() != service
		})
		if len(only.Paths) == 0 {
			continue
		}
		s, err := startShared(ctx, servers, only.spec())
		if err == nil {
			err = s.close()
		}
		if err != nil {
			for _, path := range only.Paths {
				p.skip(path, err)
			}
		}
	}
	if len(p.Paths) == 0 {
		return nil, err
	}
	return startShared(ctx, servers, p.spec())
}

// skip removes a path from the plan, and notes why.
func (p *Plan) skip(path workloads.Path, reason error) {
	p.Skipped = append(p.Skipped, fmt.Sprintf("path %s: %v", path.Label(), reason))
	p.Paths = slices.DeleteFunc(slices.Clone(p.Paths), func(o workloads.Path) bool { return o.Label() == path.Label() })
	p.Scenarios = applicable(p.Scenarios, p.Paths)
}

// checkPaths checks that the servers have the features that each path needs. Otherwise all trials of a path could fail.
// It also tries out the lock libraries, because their behavior decides which scenarios apply to them.
func (p *Plan) checkPaths(ctx context.Context, stack *env.Stack) error {
	settings := p.settings()
	settings.Prefix, settings.WatchLease = "lockcost:check:", true
	for _, path := range p.Paths {
		err := checkPath(ctx, stack, path, settings)
		switch {
		case err == nil:
		case p.SkipUnsupported && ctx.Err() == nil:
			p.skip(path, err)
		default:
			return err
		}
	}
	if len(p.Paths) == 0 {
		return errors.New("none of the paths can be run by these servers: " + p.Skipped[0])
	}
	observed, err := workloads.Observe(ctx, stack, settings, p.Paths)
	if err != nil {
		return err
	}
	p.Paths, p.Scenarios = observed, applicable(p.Scenarios, observed)
	for _, path := range p.Paths {
		if path.Behavior() != nil && !AnyApplies(p.Scenarios, path) {
			return fmt.Errorf("path %s: none of the scenarios applies to what its client does, "+
				"such as whether it renews its lease", path.Label())
		}
	}
	return nil
}

// checkScenarios skips the scenarios that the servers cannot run. It fails if none is left.
func (p *Plan) checkScenarios(e results.Environment) (err error) {
	p.Scenarios = slices.DeleteFunc(slices.Clone(p.Scenarios), func(s Scenario) bool {
		if s.Requires == nil || s.Requires(e) == nil {
			return false
		}
		err = fmt.Errorf("scenario %s %w", s.Label(), s.Requires(e))
		p.Skipped = append(p.Skipped, err.Error())
		return true
	})
	if len(p.Scenarios) > 0 {
		return nil
	}
	return err
}

func checkPath(ctx context.Context, stack *env.Stack, path workloads.Path, settings workloads.Settings) error {
	if path.Synced() {
		if err := env.AppendFsync(ctx, stack, true); err != nil {
			return fmt.Errorf("path %s: %w", path.Label(), err)
		}
	}
	settings.Ledger = path.Guarded()
	return path.Probe(ctx, stack, settings)
}

// sharedServers holds the ledger and the payment provider of all trials, and the backend that starts their lock
// servers. Each trial has its own orders.
type sharedServers struct {
	servers     env.Backend
	stack       *env.Stack
	tables      *ledger.Tables
	payments    *provider.Process
	connections int // how many more the ledger accepts

	orders atomic.Int64 // number of orders that the trials have reserved
}

// startShared starts the servers of spec, and the payment provider, and creates the ledger's tables.
func startShared(ctx context.Context, servers env.Backend, spec env.Spec) (*sharedServers, error) {
	stack, err := servers.Start(ctx, spec)
	if err != nil {
		return nil, err
	}
	s := &sharedServers{servers: servers, stack: stack}
	if s.tables, err = ledger.CreateTables(ctx, stack.Ledger, tablesPrefix); err == nil {
		s.payments, err = provider.Start(ctx, provider.Options{CPUs: stack.Pinned})
	}
	if err == nil {
		s.connections, err = freeConnections(ctx, stack.Ledger)
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// stopAllButLedger stops the other servers, since every trial starts its own.
func (s *sharedServers) stopAllButLedger() error {
	for _, n := range s.stack.Nodes {
		if n.Kind == env.KindLedger {
			continue
		}
		if err := s.stack.Faults.Kill(n.Name); err != nil {
			return err
		}
	}
	return nil
}

func (s *sharedServers) close() error {
	return errors.Join(s.payments.Close(), s.tables.Close(), s.stack.Close())
}
