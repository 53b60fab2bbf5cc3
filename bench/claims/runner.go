package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"lockcost/bench"
	"lockcost/bench/failover"
	"lockcost/bench/internal/history"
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
	clock    history.Clock
	record   *results.Claims
	watch    func(step string)

	servers  []string // names and versions
	redis    string   // the primary's name and version
	evidence []string
}

// withStack starts servers for a measurement, and stops them afterwards.
func withStack[M any](spec env.Spec, measure func(context.Context, *runner, *env.Stack) (M, error)) measurement[M] {
	return func(ctx context.Context, r *runner) (m M, err error) {
		r.watch("starting the servers")
		spec.Pin = placement.Current().Pin()
		stack, err := r.provider.Start(ctx, spec)
		if err != nil {
			return m, err
		}
		defer func() { err = errors.Join(err, stack.Close()) }()
		environment, err := bench.Describe(ctx, stack)
		if err != nil {
			return m, err
		}
		r.recordServers(environment)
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

// withRun measures paths as `lockcost run` does. It passes them to read in the order of
// labels, which are comma-separated, each on every network.
func withRun[M any](plan bench.Plan, labels string, read func([]results.Path) M) measurement[M] {
	return withPaths(plan, labels, func(ctx context.Context, r *runner, plan bench.Plan, s *env.Stack) (m M, err error) {
		record, err := withEvidenceDir(r, store.Runs, (*results.Record).Count,
			func(dir *store.Dir[results.Record]) (*results.Record, error) {
				return bench.Run(ctx, plan, s, dir, nil, r.forwardProgress)
			})
		if err != nil {
			return m, err
		}
		return read(slices.DeleteFunc(record.Paths, func(p results.Path) bool { return p.Control })), nil
	})
}

// withPaths adds paths to a plan, and starts its servers for a measurement.
func withPaths[M any](plan bench.Plan, labels string,
	measure func(context.Context, *runner, bench.Plan, *env.Stack) (M, error)) measurement[M] {
	return func(ctx context.Context, r *runner) (m M, err error) {
		plan := plan
		plan.Seed = r.seed
		if plan.Paths, err = paths(labels); err != nil {
			return m, err
		}
		if err := plan.Check(); err != nil {
			return m, err
		}
		spec := plan.Spec()
		spec.Replicas = max(1, spec.Replicas)
		spec.Sentinels = failover.DefaultPlan().Sentinels
		return withStack(spec, func(ctx context.Context, r *runner, stack *env.Stack) (M, error) {
			return measure(ctx, r, plan, stack)
		})(ctx, r)
	}
}

// paths finds paths by their comma-separated labels.
func paths(labels string) (found []workloads.Path, err error) {
	for label := range strings.SplitSeq(labels, ",") {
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
