package pool_test

import (
	"context"
	"crypto/rand"
	"errors"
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
