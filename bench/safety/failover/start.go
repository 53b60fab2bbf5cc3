package failover

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/provider"
)

// start starts what all trials share, describes the machine and the servers,
// and checks that the servers can run the paths.
func (r *runner) start(ctx context.Context, servers env.Provider) (results.Environment, error) {
	s, err := r.startAvailable(ctx, servers)
	if err != nil {
		return results.Environment{}, err
	}
	r.shared = s
	environment, err := experiment.Describe(ctx, s.stack)
	if err == nil {
		err = errors.Join(r.checkPaths(ctx), r.checkScenarios(environment))
	}
	if err == nil {
		err = s.stopAllButLedger()
	}
	if err != nil {
		return environment, errors.Join(err, s.close())
	}
	return environment, nil
}

// spec has every kind of server that any trial starts.
func (p Plan) spec() env.Spec {
	spec := env.Spec{NoRedis: true}
	for _, path := range p.Paths {
		spec = spec.Merge(path.Needs(p.settings()))
	}
	if p.Uses(workloads.Redis) {
		spec = spec.Merge(env.Spec{Topology: p.Topology, Replicas: 1, Sentinels: p.Sentinels, DownAfter: p.DownAfter})
	}
	spec.Ledger, spec.Pin = true, placement.Current().Pin()
	spec.RelaxedLedger = p.Service != nil // parallel trials would saturate a ledger that syncs
	return spec
}

// startAvailable starts what all trials share. If that fails and SkipUnsupported is set,
// it tries each lock service separately and skips those that do not start.
func (r *runner) startAvailable(ctx context.Context, servers env.Provider) (*shared, error) {
	s, err := startShared(ctx, servers, r.plan.spec())
	if err == nil || !r.plan.SkipUnsupported || ctx.Err() != nil {
		return s, err
	}
	for _, service := range allServices {
		only := r.plan
		only.Paths = slices.DeleteFunc(slices.Clone(r.plan.Paths), func(p workloads.Path) bool {
			return p.Service() != service
		})
		if len(only.Paths) == 0 {
			continue
		}
		s, err := startShared(ctx, servers, only.spec())
		if err == nil {
			err = s.close()
		}
		if err != nil {
			r.skipPaths(only.Paths, err)
		}
	}
	if len(r.plan.Paths) == 0 {
		return nil, err
	}
	return startShared(ctx, servers, r.plan.spec())
}

// skipPaths removes paths from the plan, and notes why.
func (r *runner) skipPaths(paths []workloads.Path, reason error) {
	for _, path := range paths {
		r.plan.Skipped = append(r.plan.Skipped, fmt.Sprintf("path %s: %v", path.Label(), reason))
	}
	r.plan.Paths = slices.DeleteFunc(slices.Clone(r.plan.Paths), func(p workloads.Path) bool {
		return slices.ContainsFunc(paths, func(out workloads.Path) bool { return out.Label() == p.Label() })
	})
	r.plan.Scenarios = applicable(r.plan.Scenarios, r.plan.Paths)
}

// checkPaths checks that the servers have the features that each path needs.
// Otherwise all trials of a path could fail.
func (r *runner) checkPaths(ctx context.Context) error {
	settings := r.plan.settings()
	settings.Prefix = "lockcost:check:"
	settings.TTL = r.plan.TTL
	for _, path := range slices.Clone(r.plan.Paths) {
		err := checkPath(ctx, r.shared.stack, path, settings)
		switch {
		case err == nil:
		case r.plan.SkipUnsupported && ctx.Err() == nil:
			r.skipPaths([]workloads.Path{path}, err)
		default:
			return err
		}
	}
	if len(r.plan.Paths) == 0 {
		return errors.New("none of the paths can be run by these servers: " + r.plan.Skipped[0])
	}
	return nil
}

// checkScenarios skips the scenarios that the servers cannot run. It fails if none is left.
func (r *runner) checkScenarios(e results.Environment) (err error) {
	r.plan.Scenarios = slices.DeleteFunc(slices.Clone(r.plan.Scenarios), func(s Scenario) bool {
		if s.Requires == nil || s.Requires(e) == nil {
			return false
		}
		err = fmt.Errorf("scenario %s %w", s.Label(), s.Requires(e))
		r.plan.Skipped = append(r.plan.Skipped, err.Error())
		return true
	})
	if len(r.plan.Scenarios) > 0 {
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

// shared is what all trials share: the ledger, the payment provider, and the way to start their
// servers. Each trial has its own orders.
type shared struct {
	servers  env.Provider
	stack    *env.Stack
	tables   *ledger.Tables
	payments *provider.Process

	mu   sync.Mutex
	next int64 // the first order that no trial has
}

// startShared starts the servers of spec, and the payment provider, and creates the ledger's tables.
func startShared(ctx context.Context, servers env.Provider, spec env.Spec) (*shared, error) {
	stack, err := servers.Start(ctx, spec)
	if err != nil {
		return nil, err
	}
	s := &shared{servers: servers, stack: stack}
	if s.tables, err = ledger.CreateTables(ctx, stack.Ledger, tablesPrefix); err == nil {
		s.payments, err = provider.Start(ctx, provider.Options{CPUs: stack.Pinned})
	}
	if err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

// stopAllButLedger stops the other servers, since every trial starts its own.
func (s *shared) stopAllButLedger() error {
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

// reserve returns the first of n new order numbers.
func (s *shared) reserve(n int64) (first int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next += n
	return s.next - n
}

func (s *shared) close() error {
	return errors.Join(s.payments.Close(), s.tables.Close(), s.stack.Close())
}
