package workloads

import (
	"context"
	"math/rand/v2"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// instances returns how many clients, each with its own pool, take the path's locks.
func (p Path) instances(s Settings) int {
	if !p.HasPool() {
		return 1
	}
	return max(s.Instances, 1)
}

// openInstances adds the instances after the first to an open session, and spreads its locks over all of them.
func (p Path) openInstances(ctx context.Context, stack *env.Stack, s Settings, session *Session) error {
	s.DB = session.db
	lockers := balancer{session.Locker}
	for len(lockers) < p.instances(s) {
		s.instance++
		other := new(Session)
		session.others = append(session.others, other)
		if err := p.open(ctx, stack, s, other); err != nil {
			return err
		}
		lockers = append(lockers, other.Locker)
		session.Locker, session.PoolSize = lockers, session.PoolSize+other.PoolSize
	}
	return nil
}

// balancer sends each acquire to a random instance. Like a load balancer, it does not know whose pool is exhausted.
type balancer []lock.Locker

func (b balancer) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	return b[rand.N(len(b))].TryLock(ctx, key, ttl)
}
