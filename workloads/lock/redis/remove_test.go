package redis_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/redis"
)

func TestRemove(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{PoolSize: 1})
	ctx := t.Context()
	const ours, others = "odd[*]?:", "odd*"
	fencing := redis.NewFencing(client, ours)
	held := 0
	keys := []string{redis.CounterKey(ours)}
	for i := range 10_700 { // several round trips and a partial batch
		keys = append(keys, fmt.Sprint(ours, i))
		if i%5 == 0 { // the others were released
			must(fencing.TryLock(ctx, keys[i+1], time.Minute))(t)
			held++
		}
	}
	noError(t, s.raw.Set(ctx, others, "x", 0).Err())
	if n := must(client.Remove(ctx, keys))(t); n != int64(held)+1 {
		t.Errorf("removed %d keys, want %d locks and the counter", n, held)
	}
	if calls := s.calls(t, "scan") + s.calls(t, "keys"); calls > 0 {
		t.Errorf("Remove scanned the keyspace %d times", calls)
	}
	if left := must(s.raw.Keys(ctx, "*").Result())(t); len(left) != 1 || left[0] != others {
		t.Errorf("left keys %q, want only %q", left, others)
	}
	for _, none := range [][]string{nil, keys[:500]} {
		if n := must(client.Remove(ctx, none))(t); n != 0 {
			t.Errorf("removed %d of %d missing keys, want 0", n, len(none))
		}
	}
}

func TestRemove_Errors(t *testing.T) {
	addr := processtest.Redis(t, "user app on >secret ~* +@all -unlink")
	client := open(t, redis.Config{
		Redis:    env.Redis{Primary: addr, Username: "app", Password: "secret"},
		PoolSize: 1,
	})
	_, err := client.Remove(t.Context(), []string{"a"})
	wantError(t, err, "removing keys from %s: "+noPermission, addr, "UNLINK", addr, "+unlink")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := client.Remove(ctx, []string{"a"}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
}
