package redis_test

import (
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/redis"
)

// A granted lock is missing on the replica for about half the replica's RTT. A primary that
// dies in that time loses it.
func TestReplicationWindow(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.SkipUnderRace(t)
	const rtt = 100 * time.Millisecond
	stack := processtest.Start(t, env.Spec{Replicas: 1, Delays: true})
	noError(t, stack.Delayer.Set(t.Context(), rtt, 0))
	locker := redis.NewSetNX(open(t, redis.Config{Redis: env.Redis{Primary: stack.Redis.Primary}, PoolSize: 1}))
	replica := rawClient(t, stack.Redis.Replicas[0])

	n := 0
	window := envtest.Median(t, func() error {
		n++
		key := fmt.Sprint(prefix, n)
		if _, err := locker.TryLock(t.Context(), key, time.Minute); err != nil {
			return err
		}
		for deadline := time.Now().Add(testTimeout); time.Now().Before(deadline); time.Sleep(time.Millisecond) {
			if found, err := replica.Exists(t.Context(), key).Result(); found > 0 || err != nil {
				return err
			}
		}
		return fmt.Errorf("%s never reached the replica", key)
	})
	t.Logf("the window is %v at an RTT of %v", window, rtt)
	if window < rtt*4/10 || window > rtt*9/10 {
		t.Errorf("window = %v, want about half the RTT of %v", window, rtt)
	}
}
