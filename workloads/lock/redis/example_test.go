package redis_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/env"
	"lockcost/env/process"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// exampleClient starts a Redis without replicas and connects to it.
func exampleClient(ctx context.Context) (client *redis.Client, stop func()) {
	stack, err := process.Backend{}.Start(ctx, env.Spec{})
	check(err)
	client, err = redis.Open(ctx, redis.Config{Redis: env.Redis{Primary: stack.Redis.Primary}})
	check(err)
	return client, func() { check(errors.Join(client.Close(), stack.Close())) }
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func ExampleNewSetNX() {
	ctx := context.Background()
	client, stop := exampleClient(ctx)
	defer stop()
	locker := redis.NewSetNX(client)

	lease, err := locker.TryLock(ctx, "order:42", 30*time.Second)
	check(err)
	_, err = locker.TryLock(ctx, "order:42", 30*time.Second)
	fmt.Println(err)
	check(lease.Unlock(ctx))
	// Output: lock is held by another client
}

// A primary without replicas, as after a failover, grants no lock that requires one.
func ExampleNewSetNXWait() {
	ctx := context.Background()
	client, stop := exampleClient(ctx)
	defer stop()
	locker, err := redis.NewSetNXWait(client, redis.WaitOptions{Replicas: 1, Timeout: 10 * time.Millisecond})
	check(err)

	_, err = locker.TryLock(ctx, "order:42", 30*time.Second)
	fmt.Println(errors.Is(err, lock.ErrUnreplicated))
	// Output: true
}

// A holder whose lock has expired has a lower token than its successor.
func ExampleNewFencing() {
	ctx := context.Background()
	client, stop := exampleClient(ctx)
	defer stop()
	locker := lock.Retry(redis.NewFencing(client, "shop:"), time.Minute)

	stale, err := locker.TryLock(ctx, "shop:order:42", 10*time.Millisecond)
	check(err)
	current, err := locker.TryLock(ctx, "shop:order:42", 30*time.Second) // waits for the expiry
	check(err)
	fmt.Println(stale.Token(), stale.Unlock(ctx))
	fmt.Println(current.Token(), current.Unlock(ctx))
	// Output:
	// 1 lock was lost
	// 2 <nil>
}

// Work under a lease is canceled when the lease can no longer be renewed.
func ExampleNewWatchdog() {
	ctx := context.Background()
	client, stop := exampleClient(ctx)
	watchdog := redis.NewWatchdog(client, redis.WatchdogOptions{Notify: true})
	defer watchdog.Close()

	lease, err := watchdog.TryLock(ctx, "order:42", 300*time.Millisecond)
	check(err)
	work, done := lock.Hold(ctx, lease)
	defer done()
	stop()
	<-work.Done()
	fmt.Println(errors.Is(context.Cause(work), lock.ErrLost))
	// Output: true
}
