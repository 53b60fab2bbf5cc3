package postgres

import (
	"context"
	"errors"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
)

// Neither an idle holder nor a failed attempt leaves an orphaned lock.
func TestLock_NoOrphans(t *testing.T) {
	stack := processtest.Start(t, env.Spec{NoRedis: true, Services: env.Services{Servers: 1}})
	var clients [2]*Client
	for i := range clients {
		c, err := Open(t.Context(), stack.Services[Servers.Name], lock.Options{Workers: 1})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		clients[i] = c
	}
	one, two := clients[0], clients[1]

	first, err := one.TryLock(t.Context(), "silent", 100*time.Millisecond)
	if err != nil {
		t.Fatal(err)
	}
	second, err := two.Lock(t.Context(), "silent", time.Minute)
	if err != nil {
		t.Fatalf("the lock outlasts its TTL: %v", err)
	}
	if err := first.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) || one.SessionsLost() != 1 {
		t.Errorf("unlock by the first holder: %v, want ErrLost; %d sessions were lost, want 1", err, one.SessionsLost())
	}
	if err := second.Unlock(t.Context()); err != nil {
		t.Error(err)
	}

	// The server grants the lock before it refuses the TTL.
	if _, err := one.TryLock(t.Context(), "refused", 30*24*time.Hour); err == nil {
		t.Fatal("an out-of-range TTL was accepted")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	lease, err := two.Lock(ctx, "refused", time.Minute)
	if err != nil {
		t.Fatalf("after an attempt that failed: %v", err)
	}
	if err := lease.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
}
