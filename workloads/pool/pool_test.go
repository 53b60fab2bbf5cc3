package pool_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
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
		t.Errorf("uncontended wait = %v, want 0", trace.Wait)
	}
	start := time.Now()
	time.AfterFunc(20*time.Millisecond, sem.Release)
	if err := sem.Acquire(ctx); err != nil {
		t.Fatal(err)
	}
	if elapsed := time.Since(start); trace.Wait <= 0 || trace.Wait > elapsed {
		t.Errorf("wait = %v, want in (0, %v]", trace.Wait, elapsed)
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
		t.Errorf("got %v, want ErrTimeout and DeadlineExceeded", err)
	}
	if trace.Wait <= 0 {
		t.Error("wait = 0 after a timeout, want it traced")
	}
	sem.Release()
	if err := sem.Acquire(t.Context()); err != nil {
		t.Errorf("Acquire after Release: %v", err)
	}
}

// The logins take 19 s in all, one after the other. That is far more than the timeout for a connection.
func TestFill_ManyPoolsOfOneSlowServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		logins := time.Tick(50 * time.Millisecond)
		open := func(ctx context.Context) (func(), error) {
			select {
			case <-logins:
				return func() {}, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}
		var pools sync.WaitGroup
		for range 16 {
			pools.Go(func() {
				if err := pool.Fill(t.Context(), "a slow server", 24, open); err != nil {
					t.Error(err)
				}
			})
		}
		pools.Wait()
	})
}
