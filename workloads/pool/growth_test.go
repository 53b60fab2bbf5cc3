package pool_test

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"lockcost/workloads/pool"
)

func TestGrowth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := rand.Text() // its turn must belong to this bubble
		g, otherPool := pool.NewGrowth(server, 8), pool.NewGrowth(server, 8)
		dials := 0
		handshake := func() {
			dials++
			time.Sleep(time.Second)
		}
		_ = g.Take(t.Context(), handshake)
		go func() { _ = g.Take(t.Context(), handshake) }()
		synctest.Wait()

		start := time.Now()
		time.AfterFunc(time.Millisecond, g.Put)
		if err := g.Take(t.Context(), handshake); err != nil || time.Since(start) != time.Millisecond {
			t.Errorf("got %v after %v, want the first connection as soon as it is idle", err, time.Since(start))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		if err := otherPool.Take(ctx, handshake); !errors.Is(err, pool.ErrTimeout) || dials != 2 {
			t.Errorf("got %v after %d dials, want no other handshake with that server before the second has ended", err, dials)
		}
		time.Sleep(time.Second)
	})
}

func TestLimitDials(t *testing.T) {
	for name, c := range map[string]struct {
		result error
		want   time.Duration
	}{"accepted": {nil, 80 * time.Millisecond}, "refused": {syscall.ECONNREFUSED, 0}} {
		synctest.Test(t, func(t *testing.T) {
			dial := pool.LimitDials(func(context.Context, string, string) (net.Conn, error) { return nil, c.result })
			addr, start := rand.Text(), time.Now()
			for range 24 {
				_, _ = dial(t.Context(), "tcp", addr)
			}
			if got := time.Since(start); got != c.want {
				t.Errorf("24 dials that were %s took %v, want %v", name, got, c.want)
			}
		})
	}
}
