package testbed

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/cost/internal/job"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads/lock"
)

// notingLocker notes the time and the outcome of every acquire, independently of the load generator.
type notingLocker struct {
	lock.Locker
	mu    sync.Mutex
	calls []notedCall
}

type notedCall struct {
	key  string
	took time.Duration
	err  error
}

func (l *notingLocker) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	start := time.Now()
	lease, err := l.Locker.TryLock(ctx, key, ttl)
	call := notedCall{key, time.Since(start), err}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, call)
	return lease, err
}

// measureNoted runs the plan's only path for one round, during which it calls fault. It returns the summarized path,
// and the acquires after the warm-up as they were noted.
func measureNoted(t *testing.T, plan Plan, fault func(*env.Stack)) (latency.Entry, []notedCall) {
	t.Helper()
	stack := processtest.Start(t, plan.Spec())
	testbed, err := openTestbed(t.Context(), plan, stack)
	if err != nil {
		t.Fatal(err)
	}
	defer testbed.Close(t.Context())
	s := schedule(plan, plan.Networks()[0])
	open, err := testbed.reopen(t.Context(), s.Conditions, s.Paths...)
	if err != nil {
		t.Fatal(err)
	}
	defer open.close()
	task := &job.Task{Dataset: testbed.namespace.Allocate(plan.load(s), s.Effect), Session: open[0]}
	locker := &notingLocker{Locker: task.Session.Locker}
	task.Session.Locker, task.Plan.Sleep = locker, true

	var faults sync.WaitGroup
	faults.Go(func() { fault(stack) })
	recording, err := load.Run(t.Context(), task.Plan, task.Job)
	faults.Wait()
	if err != nil {
		t.Fatal(err)
	}
	entries := []latency.Entry{toEntry(s.Paths[0], s.Conditions)}
	entries[0].Rounds = toRounds([]*load.Recording{recording}, s.Conditions, 0)
	if err := analysis.Summarize(entries); err != nil {
		t.Fatal(err)
	}
	for slot := range load.WarmupSlots(task.Plan) {
		locker.calls = slices.DeleteFunc(locker.calls, func(c notedCall) bool { return c.key == task.Key(slot) })
	}
	return entries[0], locker.calls
}

func TestSummary_AgreesWithEveryOperation(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	plan := faultPlan(costtest.Find(t, "setnx-wait"))
	plan.Warmup, plan.Duration, plan.ReplicaRTTs = 0, 5*time.Second, []time.Duration{1500 * time.Microsecond}
	t.Run("replica pauses", func(t *testing.T) {
		entry, calls := measureNoted(t, plan, func(stack *env.Stack) {
			time.Sleep(time.Second)
			err := stack.Faults.Pause("replica-1")
			time.Sleep(250 * time.Millisecond)
			if err := errors.Join(err, stack.Faults.Resume("replica-1")); err != nil {
				t.Error(err)
			}
		})
		checkAgreement(t, entry, calls)
	})
	t.Run("pool too small", func(t *testing.T) {
		plan.Paths[0] = costtest.Find(t, "setnx-wait:pool=1")
		entry, calls := measureNoted(t, plan, func(*env.Stack) {})
		checkAgreement(t, entry, calls)
	})
}

func checkAgreement(t *testing.T, entry latency.Entry, calls []notedCall) {
	t.Helper()
	var times []time.Duration
	var wantFailed int64
	for _, call := range calls {
		times = append(times, call.took)
		if call.err != nil {
			wantFailed++
		}
	}
	slices.Sort(times)
	n, round := int64(len(times)), entry.Rounds[0]
	failed, offered := analysis.Failures(entry, latency.SpanAcquire)
	samples, excluded := round.Spans[latency.SpanAcquire].Count, round.Driver.Excluded
	if wantFailed == 0 || failed != wantFailed || offered != n || samples+excluded != n {
		t.Errorf("%d of %d failed, with %d samples and %d excluded; want %d of %d, and at least one",
			failed, offered, samples, excluded, wantFailed, n)
	}
	for at, l := range entry.Summary[latency.SpanAcquire] {
		// The operations that were excluded after a stall of the driver can have had any rank.
		rank := int64(math.Round(at.Quantile()*float64(samples))) - 1
		low, high := times[rank], times[min(rank+excluded, n-1)]
		if got := time.Duration(l.ValueNS); got < low || got > high+high/10 {
			t.Errorf("%s = %v, want %v to %v", at.Title(), got, low, high)
		}
	}
	slo := latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 30e6}
	record := &latency.Record{Entries: []latency.Entry{entry}}
	if check := analysis.CheckSLOs(record, []latency.SLO{slo})[0]; check.Outcome != latency.SLOMissed {
		t.Errorf("got %+v, want a miss", check)
	}
}
