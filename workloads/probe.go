package workloads

import (
	"context"
	"fmt"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

const (
	probeLocks   = 5
	probeTimeout = 5 * time.Second // limits one acquire or release
	// probeLease is the short lease with which a client is tested for renewals. It is long enough for a client to
	// renew in time on a busy machine.
	probeLease = 2 * time.Second
	// maxWatchedLease is the longest lease whose end the probe waits for, if a client does not accept
	// probeLease.
	maxWatchedLease = 30 * time.Second
	// probeMargin is the time that Redis and a client's background work get to catch up.
	probeMargin = 200 * time.Millisecond
)

// probe lets a client take one lock, and looks at its key in Redis. The methods that observe
// something return nil if they cannot tell, for example because the client keeps its locks elsewhere.
type probe struct {
	redis     *redis.Client
	name, key string // the lock's name for the client, and its key in Redis
}

func (p probe) acquire(ctx context.Context, client lock.Locker) (lock.Lease, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return client.TryLock(ctx, p.name, 0)
}

// release releases the lock. It ignores the client's error, because the probe looks only at the key in Redis.
func (p probe) release(ctx context.Context, held lock.Lease) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_ = held.Unlock(ctx)
}

// remove deletes the key, and reports whether it is gone.
func (p probe) remove(ctx context.Context) bool {
	return p.redis.Do(ctx, p.key, "del", p.key).Err() == nil
}

// lease takes the lock several times and returns the duration of the client's lease, or 0 if its locks never
// expire. It returns only the error of the last acquire, because earlier ones may fail while a new replica is slow
// to acknowledge.
func (p probe) lease(ctx context.Context, client lock.Locker) (lease *time.Duration, err error) {
	fastest := probeTimeout // the fastest acquire bounds the lease most tightly
	for range probeLocks {
		start := time.Now()
		var held lock.Lease
		if held, err = p.acquire(ctx, client); err != nil {
			p.remove(ctx)
			continue
		}
		if d, took := p.leaseOf(ctx, held, start), time.Since(start); d != nil && took < fastest {
			lease, fastest = d, took
		}
		p.release(ctx, held)
	}
	return lease, err
}

// leaseOf returns the lease of a lock that was requested at start.
func (p probe) leaseOf(ctx context.Context, held lock.Lease, start time.Time) *time.Duration {
	const noExpiry, noKey = -1, -2
	ms, err := p.redis.Do(ctx, p.key, "pttl", p.key).Int64()
	left, reported := time.Duration(ms)*time.Millisecond, lock.LeaseTime(held)
	longest := left + time.Since(start) + time.Millisecond
	switch {
	case err != nil && reported > 0: // the minimal ACL lacks PTTL
		return &reported
	case err != nil, ms == noKey:
		return nil
	case ms == noExpiry:
		return new(time.Duration(0))
	case reported > 0 && left <= reported && reported <= longest:
		return &reported
	}
	// The lease is between left and longest. Prefer a round number in that range, because people
	// configure those.
	for unit := time.Second; ; unit /= 10 {
		if round := longest.Truncate(unit); round >= left {
			return &round
		}
	}
}

// waits reports whether Redis receives a WAIT for each of the client's locks.
func (p probe) waits(ctx context.Context, client lock.Locker) *bool {
	start := time.Now()
	during, known := p.countWaits(ctx, func() bool {
		for range probeLocks {
			held, err := p.acquire(ctx, client)
			if err != nil {
				return false
			}
			p.release(ctx, held)
		}
		return true
	})
	switch {
	case !known:
		return nil
	case during < probeLocks:
		return new(false)
	}
	// Redis counts the commands of all its clients. The WAITs are ours only if the count stops rising
	// while we are idle.
	idle, known := p.countWaits(ctx, func() bool { return poll.Sleep(ctx, time.Since(start)+probeMargin) == nil })
	if !known || idle > 0 {
		return nil
	}
	return new(true)
}

// countWaits returns how often the key's primary ran WAIT or WAITAOF during f, if f succeeds.
func (p probe) countWaits(ctx context.Context, f func() bool) (n int64, known bool) {
	read := func() (total int64, known bool) {
		text, _ := p.redis.Do(ctx, p.key, "info", "commandstats").Text()
		stats := env.ParseInfo(text)
		for _, command := range []string{"wait", "waitaof"} {
			var calls int64
			_, _ = fmt.Sscanf(stats["cmdstat_"+command], "calls=%d", &calls) // absent until the first call
			total += calls
		}
		return total, strings.Contains(text, "cmdstat_")
	}
	before, known := read()
	if !known || !f() {
		return 0, false
	}
	after, known := read()
	return after - before, known
}

// renews reports whether a lock that the client holds outlives its lease.
func (p probe) renews(ctx context.Context, client lock.Locker) *bool {
	start := time.Now()
	held, err := p.acquire(ctx, client)
	if err != nil {
		return nil
	}
	defer p.release(ctx, held)
	lease := p.leaseOf(ctx, held, start)
	if found, _ := p.redis.Exists(ctx, p.key); !found || lease == nil || *lease == 0 || *lease > maxWatchedLease {
		return nil
	}
	_ = poll.Sleep(ctx, *lease+probeMargin)
	found, err := p.redis.Exists(ctx, p.key)
	if err != nil {
		return nil
	}
	return &found
}

// checksOwner reports whether the client's release leaves another holder's lock alone. It deletes the client's
// lock from Redis, lets a second holder take it, and looks whether the key survives the client's release. If
// possible, the second holder is another thread of client, because threads may share an owner ID by mistake.
// Otherwise it is other, which runs in another process.
func (p probe) checksOwner(ctx context.Context, client, other lock.Locker) *bool {
	first, err := p.acquire(ctx, client)
	if err != nil {
		return nil
	}
	var second lock.Lease
	if p.remove(ctx) {
		if second, err = p.acquire(ctx, client); err != nil {
			second, _ = p.acquire(ctx, other)
		}
	}
	if second == nil {
		p.release(ctx, first)
		return nil
	}
	defer p.release(ctx, second)
	// Extend the second holder's lock, so that its expiry cannot be mistaken for a deletion.
	extended, _ := p.redis.Do(ctx, p.key, "pexpire", p.key, (2 * probeTimeout).Milliseconds()).Bool()
	p.release(ctx, first)
	_ = poll.Sleep(ctx, probeMargin)
	found, err := p.redis.Exists(ctx, p.key)
	if err != nil || !extended {
		return nil
	}
	return &found
}
