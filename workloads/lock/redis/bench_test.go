package redis_test

import (
	"strconv"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/redis"
)

// BenchmarkAllocations reports allocations per lock and unlock, including those of
// go-redis. It is a closed loop, so its times are not latencies.
func BenchmarkAllocations(b *testing.B) {
	stack := processtest.Start(b, env.Spec{Replicas: 1})
	client, err := redis.Open(b.Context(), redis.Config{Primary: stack.Redis.Primary, PoolSize: 1})
	if err != nil {
		b.Fatal(err)
	}
	defer client.Close()
	if err := client.LoadScripts(b.Context()); err != nil {
		b.Fatal(err)
	}
	for _, variant := range variants {
		b.Run(variant.name, func(b *testing.B) {
			locker, err := variant.newLocker(client)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				lease, err := locker.TryLock(b.Context(), prefix+strconv.Itoa(i), 30*time.Second)
				if err != nil {
					b.Fatal(err)
				}
				if err := lease.Unlock(b.Context()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
