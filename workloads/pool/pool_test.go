package pool_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"lockcost/workloads/pool"
)

func TestSemaphore_TracesWait(t *testing.T) {
	sem := pool.NewSemaphore(1)
	var trace pool.Trace
	ctx := pool.WithTrace(t.Context(), &trace)
	if err := sem.Acquire(ctx); err != nil {
		t.Fatal(err)
	}
	if trace.Wait != 0 {
		t.Errorf("wait of %v for a free place", trace.Wait)
	}
	start := time.Now()
	time.AfterFunc(20*time.Millisecond, sem.Release)
	if err := sem.Acquire(ctx); err != nil {
		t.Fatal(err)
	}
	if elapsed := time.Since(start); trace.Wait <= 0 || trace.Wait > elapsed {
		t.Errorf("traced a wait of %v in %v", trace.Wait, elapsed)
	}
}

func TestSemaphore_Timeout(t *testing.T) {
	sem := pool.NewSemaphore(1)
	if err := sem.Acquire(t.Context()); err != nil {
		t.Fatal(err)
	}
	var trace pool.Trace
	ctx, cancel := context.WithTimeout(pool.WithTrace(t.Context(), &trace), time.Millisecond)
	defer cancel()
	err := sem.Acquire(ctx)
	if !errors.Is(err, pool.ErrTimeout) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v", err)
	}
	if trace.Wait <= 0 {
		t.Error("a wait in vain was not traced")
	}
	sem.Release()
	if err := sem.Acquire(t.Context()); err != nil {
		t.Errorf("the place was not free again: %v", err)
	}
}
