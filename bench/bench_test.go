package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/external"
	"lockcost/env/placement"
	"lockcost/env/process"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
)

func TestMain(m *testing.M) {
	reexec.Main(append(Parts(), starvedPart())...)
	flag.Parse()
	if bench := flag.Lookup("test.bench"); bench != nil && bench.Value.String() != "" {
		if err := placement.Enter(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		load.HoldGarbage()
	}
	status := m.Run()
	if err := shared.close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		status = 1
	}
	os.Exit(status)
}

// benchRate is the rate of the benchmarks, in arrivals per second.
const benchRate = 1000

// shared is the stack of all benchmarks: one that is started for them, or
// the servers that LOCKCOST_REDIS, LOCKCOST_REPLICAS, LOCKCOST_SENTINEL,
// LOCKCOST_MASTER_NAME, LOCKCOST_LEDGER, LOCKCOST_REDLOCK and
// those of other services, such as LOCKCOST_ETCD, name, reached as LOCKCOST_VIA,
// LOCKCOST_TLS_CA, LOCKCOST_TLS_CERT and LOCKCOST_TLS_KEY say.
var shared rig

type rig struct {
	once  sync.Once
	stack *env.Stack
	more  []service
	err   error
}

func (r *rig) start(b *testing.B) *env.Stack {
	b.Helper()
	r.once.Do(func() {
		// What is started here outlives the first benchmark's context.
		r.stack, r.err = startBenchStack(context.WithoutCancel(b.Context()))
	})
	if r.err != nil {
		b.Fatal(r.err)
	}
	return r.stack
}

func (r *rig) close() error {
	if r.stack == nil {
		return nil
	}
	errs := []error{r.stack.Close()}
	for _, s := range r.more {
		errs = append(errs, s.stack.Close())
	}
	return errors.Join(errs...)
}

func startBenchStack(ctx context.Context) (*env.Stack, error) {
	own := external.Provider{
		Redis: os.Getenv("LOCKCOST_REDIS"), ReplicasAt: list("LOCKCOST_REPLICAS"), Sentinels: list("LOCKCOST_SENTINEL"),
		MasterName: os.Getenv("LOCKCOST_MASTER_NAME"), Ledger: os.Getenv("LOCKCOST_LEDGER"),
		Via:          list("LOCKCOST_VIA"),
		Independents: list("LOCKCOST_REDLOCK"), Services: map[*env.Service][]string{},
		TLS: external.TLSFiles{
			CA: os.Getenv("LOCKCOST_TLS_CA"), Cert: os.Getenv("LOCKCOST_TLS_CERT"), Key: os.Getenv("LOCKCOST_TLS_KEY"),
		},
	}
	for _, s := range workloads.Services() {
		if addrs := list(s.Variable("")); len(addrs) > 0 {
			own.Services[s.Service] = addrs
		}
	}
	if own.Redis != "" || len(own.Sentinels) > 0 {
		stack, err := own.Start(ctx, env.Spec{Ledger: own.Ledger != ""})
		if err == nil {
			stack.Pinned, err = placement.Parse(os.Getenv("LOCKCOST_SERVER_CPUS")) // of lockcost env
		}
		return stack, err
	}
	return process.Provider{}.Start(ctx, env.Spec{
		Replicas: 1, Sentinels: 3, Ledger: true, Pin: placement.Current().Pin(),
	})
}

// with returns the stack with what a path needs besides. It is started with
// the first path that does.
func (r *rig) with(b *testing.B, path workloads.Path) *env.Stack {
	b.Helper()
	whole := *r.stack
	need := path.Needs(DefaultPlan().settings())
	missing := []env.Spec{{Independents: need.Independents}}
	if len(whole.Independents) > 0 {
		missing = nil
	}
	for _, service := range need.Services.Wanted() {
		if len(whole.Services[service.Name].Addrs) == 0 {
			missing = append(missing, env.Spec{Services: env.Services{service: need.Services[service]}})
		}
	}
	whole.Services = maps.Clone(whole.Services)
	for _, spec := range missing {
		if spec.Independents == 0 && len(spec.Services) == 0 {
			continue
		}
		more, err := r.service(context.WithoutCancel(b.Context()), spec)
		if err != nil {
			b.Fatal(err)
		}
		whole.Nodes = append(whole.Nodes[:len(whole.Nodes):len(whole.Nodes)], more.Nodes...)
		whole.Independents = append(whole.Independents, more.Independents...)
		maps.Copy(whole.Services, more.Services)
	}
	return &whole
}

// service starts servers of one kind, unless they run already.
func (r *rig) service(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	for _, s := range r.more {
		if s.spec.Independents == spec.Independents && maps.Equal(s.spec.Services, spec.Services) {
			return s.stack, nil
		}
	}
	started := spec
	started.NoRedis, started.Pin = true, placement.Current().Pin()
	stack, err := process.Provider{}.Start(ctx, started)
	if err == nil {
		r.more = append(r.more, service{spec, stack})
	}
	return stack, err
}

// service is servers that were started for those paths that need them.
type service struct {
	spec  env.Spec
	stack *env.Stack
}

func list(variable string) []string {
	if v := os.Getenv(variable); v != "" {
		return strings.Split(v, ",")
	}
	return nil
}

// BenchmarkAcquire takes and releases a lock at each arrival.
func BenchmarkAcquire(b *testing.B) { benchmark(b, Plan{}, results.SpanAcquire) }

// BenchmarkCharge does the whole protected job at each arrival.
func BenchmarkCharge(b *testing.B) { benchmark(b, Plan{Ledger: true}, results.SpanJob) }

// BenchmarkHotOrder does it for one order, again and again: whoever comes
// while it is locked is refused, and whoever is not finds it paid.
func BenchmarkHotOrder(b *testing.B) { benchmark(b, Plan{Ledger: true, Orders: 1}, results.SpanJob) }

// benchmark has the ledger and the orders of a plan, and else the defaults.
// Without a ledger a path that has a guard takes its lock and releases it.
func benchmark(b *testing.B, like Plan, span results.SpanName) {
	for _, path := range workloads.Catalogue() {
		if path.Service() == nil && !path.Floor && !like.Ledger {
			continue // it takes no lock
		}
		b.Run(fmt.Sprintf("path=%s/rate=%d", path.Label(), benchRate), func(b *testing.B) {
			stack := shared.start(b)
			if like.Ledger && stack.Ledger == "" {
				b.Skip("LOCKCOST_LEDGER is not set: there is nothing to charge")
			}
			stack = shared.with(b, path)
			plan := DefaultPlan()
			plan.Rate, plan.Ledger, plan.Orders, plan.Paths = benchRate, like.Ledger, like.Orders, []workloads.Path{path}
			run := driveOnce(b, stack, plan, path)
			report(b, run, span)
		})
	}
}

// driveOnce is one run of b.N arrivals, judged.
func driveOnce(b *testing.B, stack *env.Stack, plan Plan, path workloads.Path) results.Run {
	b.Helper()
	setup, err := openSetup(b.Context(), plan, stack)
	if err != nil {
		b.Fatal(err)
	}
	defer func() {
		if err := setup.Leave(b.Context()); err != nil {
			b.Error(err)
		}
	}()
	v := Variant{Path: path}
	err = setup.check(b.Context(), v)
	if (errors.Is(err, clients.ErrNotInstalled) || errors.Is(err, lock.ErrUnsupported)) && os.Getenv("CI") == "" {
		b.Skip(err)
	} else if err != nil {
		b.Fatal(err)
	}
	plan.Duration, plan.Warmup = time.Duration(float64(b.N)/plan.Rate*float64(time.Second)), 0
	if b.N >= 100 { // fewer are only how the testing package feels its way
		plan.Warmup = 250 * time.Millisecond
	}
	b.ResetTimer()
	run, err := setup.Drive(b.Context(), Job{Variant: v, Plan: plan}, func(Second) {})
	b.StopTimer()
	if err != nil {
		b.Fatal(err)
	}
	if run.Verdict != results.Valid && int64(b.N) >= results.SamplesFor(results.P99) {
		b.ReportMetric(1, strings.ToUpper(string(run.Verdict)))
		b.Logf("%s: %s", run.Verdict, strings.Join(run.Reasons, "; "))
	}
	return *run
}

func report(b *testing.B, run results.Run, span results.SpanName) {
	b.ReportMetric(0, "ns/op") // it would only restate the rate
	for p, unit := range map[results.Percentile]string{results.P50: "p50-ns", results.P99: "p99-ns", results.P999: "p99.9-ns"} {
		if ns, enough := run.Spans[span].At(p); enough {
			b.ReportMetric(float64(ns), unit)
		}
	}
	if lag, enough := run.Spans[results.SpanLag].At(results.P99); enough {
		b.ReportMetric(float64(lag), "lag-p99-ns")
	}
	b.ReportMetric(float64(run.Granted)/float64(max(run.Completed, 1)), "granted/op")
}
