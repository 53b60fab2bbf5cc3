package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"lockcost/bench"
	"lockcost/bench/capacity"
	"lockcost/bench/failover"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/process"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/workloads"
)

// runner runs one claim's experiment and records the servers it used.
type runner struct {
	claim    string
	dir      string // shared by all claims
	provider process.Provider
	seed     uint64
	record   *results.Claims
	watch    func(step string)

	servers  []string // names and versions
	redis    string   // the primary's name and version
	evidence []string
}

// withStack starts servers for a measurement, and stops them afterwards.
func withStack[M any](spec env.Spec, measure func(context.Context, *runner, *env.Stack) (M, error)) measurement[M] {
	return func(ctx context.Context, r *runner) (m M, err error) {
		stack, err := r.start(ctx, spec)
		if err != nil {
			return m, err
		}
		defer func() { err = errors.Join(err, stack.Close()) }()
		return measure(ctx, r, stack)
	}
}

// withEachVersion repeats a measurement on every available Redis and Valkey version.
func withEachVersion[L ~[]T, T any](spec env.Spec,
	measure func(context.Context, *runner, *env.Stack) (L, error)) measurement[L] {
	return func(ctx context.Context, r *runner) (all L, err error) {
		programs, err := r.provider.RedisServers()
		if err != nil {
			return nil, err
		}
		original := r.provider
		defer func() { r.provider = original }()
		for _, program := range programs {
			r.provider.RedisServer = program
			some, err := withStack(spec, measure)(ctx, r)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", program, err)
			}
			all = append(all, some...)
		}
		return all, nil
	}
}

// start starts servers. The caller must close them.
func (r *runner) start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	r.watch("starting the servers")
	spec.Pin = placement.Current().Pin()
	stack, err := r.provider.Start(ctx, spec)
	if err != nil {
		return nil, err
	}
	environment, err := bench.Describe(ctx, stack)
	if err != nil {
		return nil, errors.Join(err, stack.Close())
	}
	r.recordServers(environment)
	return stack, nil
}

func (r *runner) recordServers(e results.Environment) {
	if r.record.Environment.OS == "" {
		servers := r.record.Environment.Servers
		r.record.Environment = e
		r.record.Environment.Servers = servers
		r.record.Environment.Topology = ""
		r.record.Environment.ClusterShards = 0
	}
	for i, name := range r.record.AddServers(e.Servers) {
		if i == 0 {
			r.redis = name
		}
		if !slices.Contains(r.servers, name) {
			r.servers = append(r.servers, name)
		}
	}
}

// run measures paths as `lockcost run` does. It returns them in the order of labels, each
// on every network.
func (r *runner) run(ctx context.Context, plan bench.Plan, labels ...string) (measured []results.Path, err error) {
	stack, err := r.startFor(ctx, &plan, labels)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	record, err := withEvidenceDir(r, store.Runs, (*results.Record).Count,
		func(dir *store.Dir[results.Record]) (*results.Record, error) {
			return bench.Run(ctx, plan, stack, dir, nil, r.forwardProgress)
		})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(record.Paths, func(p results.Path) bool { return p.Control }), nil
}

// sweep searches for the highest rates as `lockcost sweep` does, on its own
// servers.
func (r *runner) sweep(ctx context.Context, plan capacity.Plan,
	labels ...string) (record *results.Capacity, err error) {
	stack, err := r.startFor(ctx, &plan.Plan, labels)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	if err := plan.Check(); err != nil {
		return nil, err
	}
	runs := func(r *results.Capacity) int { return len(r.Points) }
	return withEvidenceDir(r, store.Sweeps, runs, func(dir *store.Dir[results.Capacity]) (*results.Capacity, error) {
		return capacity.Sweep(ctx, plan, stack, dir, nil, r.forwardProgress)
	})
}

// startFor adds the paths to a plan and starts its servers. A replicated Redis
// also gets Sentinels.
func (r *runner) startFor(ctx context.Context, plan *bench.Plan, labels []string) (stack *env.Stack, err error) {
	plan.Seed = r.seed
	if plan.Paths, err = paths(labels); err != nil {
		return nil, err
	}
	if err := plan.Check(); err != nil {
		return nil, err
	}
	spec := plan.Spec()
	if plan.Uses(workloads.Redis) {
		spec.Replicas = max(1, spec.Replicas)
		spec.Sentinels = failover.DefaultPlan().Sentinels
	}
	return r.start(ctx, spec)
}

// paths finds paths by their labels.
func paths(labels []string) (found []workloads.Path, err error) {
	for _, label := range labels {
		p, err := workloads.Find(label)
		if err != nil {
			return nil, err
		}
		found = append(found, p)
	}
	return found, nil
}

func (r *runner) forwardProgress(p bench.Progress) {
	step := cmp.Or(p.Path, p.Step, p.Last)
	if p.Done > 0 {
		step = fmt.Sprintf("%d %s done, %s", p.Done, p.Unit, step)
	}
	r.watch(step)
}

// withEvidenceDir calls do with a new results directory, and removes it if nothing was
// measured. The name gets a suffix if an interrupted run left one behind.
func withEvidenceDir[R any](r *runner, kind store.Kind[R], count func(*R) int,
	do func(*store.Dir[R]) (*R, error)) (record *R, err error) {
	path := r.claim
	for n := 2; exists(filepath.Join(r.dir, path)); n++ {
		path = fmt.Sprintf("%s-%d", r.claim, n)
	}
	dir, err := kind.Create(filepath.Join(r.dir, path))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, dir.Close()) }()
	if record, err = do(dir); record == nil || count(record) == 0 {
		return nil, errors.Join(cmp.Or(err, errors.New("nothing was measured")), dir.Discard())
	}
	r.evidence = append(r.evidence, path)
	return record, err
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
