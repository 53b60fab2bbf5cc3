package job

import (
	"cmp"
	"sync"
	"time"
)

// ConnectionUse records for how long each job uses a connection to its lock: the acquire and the release, without the
// waits for the pool. By Little's law, that time multiplied by the rate is the number of busy connections. It is safe
// for concurrent use.
type ConnectionUse struct {
	mu              sync.Mutex
	jobs            int64
	shortest, total time.Duration
}

func (u *ConnectionUse) add(d time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.jobs++
	u.shortest, u.total = min(d, cmp.Or(u.shortest, d)), u.total+d
}

// Nanoseconds returns the shortest and the mean time. They are 0 if no lock was acquired and released.
func (u *ConnectionUse) Nanoseconds() (shortest, mean int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	return int64(u.shortest), int64(u.total) / max(u.jobs, 1)
}
