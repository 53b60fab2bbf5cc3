package pool_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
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
				if err := pool.Fill(t.Context(), pool.Server{Name: "a slow server"}, 24, open); err != nil {
					t.Error(err)
				}
			})
		}
		pools.Wait()
	})
}

// The commands that always start their own servers have no --max-connections.
func TestFill_AdvisesAFlagOnlyForTheUsersServers(t *testing.T) {
	for _, owned := range []bool{false, true} {
		var connected atomic.Int64
		err := pool.Fill(t.Context(), pool.Server{Name: "a server", Owned: owned}, 8, func(context.Context) (func(), error) {
			if connected.Add(1) > 4 {
				return nil, errors.New("refused")
			}
			return func() {}, nil
		})
		if !errors.Is(err, pool.ErrLimit) || strings.Contains(err.Error(), "try --max-connections 4") == owned {
			t.Errorf("owned = %v: got %v, want a limit, with the flag only for the user's server", owned, err)
		}
	}
}

func TestFill_TellsABusyServerFromALimit(t *testing.T) {
	for limit, want := range map[int64]error{24: nil, 20: pool.ErrLimit} {
		synctest.Test(t, func(t *testing.T) {
			var loggingIn, connected atomic.Int64
			// A login takes a second of a CPU that all logins share. One beyond the limit gets no answer.
			open := func(ctx context.Context) (func(), error) {
				sharing := loggingIn.Add(1)
				defer loggingIn.Add(-1)
				select {
				case <-time.After(time.Duration(sharing) * time.Second):
					if connected.Add(1) <= limit {
						return func() {}, nil
					}
				case <-ctx.Done():
				}
				<-ctx.Done()
				return nil, ctx.Err()
			}
			if err := pool.Fill(t.Context(), pool.Server{Name: "a busy server"}, 24, open); !errors.Is(err, want) {
				t.Errorf("with a limit of %d: got %v, want %v", limit, err, want)
			}
		})
	}
}
