package etcd

import (
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// minBackoff is the pause between two requests to a cluster that does not
// answer.
const minBackoff = 20 * time.Millisecond

// lease is a session: a lease that we renew three times in each TTL.
//
// The library could do that too, but its concurrency.Session learns of the end
// too late or too early. Too late, because it counts from the arrival of the last
// answer, checks only once a second, and waits DialTimeout + 1 s for the first
// answer instead of the TTL (deadlineLoop and KeepAlive in the library's
// lease.go). Too early, because it uses one stream to one member. If that member
// is stopped, the library notices only by its pings, after 13 s, although other
// members would answer.
type lease struct {
	*session.Lifetime
	client *Client
	id     clientv3.LeaseID
}

// openSession gets a lease in one round trip.
func (c *Client) openSession(ctx context.Context) (session.Session, error) {
	sentAt := time.Now()
	granted, err := c.etcd.Grant(ctx, c.ttl)
	if err != nil {
		return nil, classify(err)
	}
	ttl := time.Duration(granted.TTL) * time.Second // may be more than we asked for
	s := &lease{Lifetime: session.NewLifetime(sentAt, ttl), client: c, id: granted.ID}
	go c.keepAlive(s, ttl)
	return s, nil
}

// keepAlive renews the lease until the session ends.
func (c *Client) keepAlive(s *lease, ttl time.Duration) {
	defer c.revoke(s, ttl)
	ticker := time.NewTicker(ttl / 3)
	defer ticker.Stop()
	for {
		select {
		case <-s.Alive().Done():
			return
		case <-ticker.C:
		}
		for !c.renew(s, ttl) && !s.Expired() {
			session.Sleep(s.Alive(), minBackoff)
		}
	}
}

// revoke cleans up after a session has ended. If only our own clock ended it,
// the cluster may still have the lease with locks that nobody holds. So revoke
// tries to delete the lease until its TTL is over.
func (c *Client) revoke(s *lease, ttl time.Duration) {
	if errors.Is(context.Cause(s.Alive()), lock.ErrClosed) {
		return // Close revokes the lease
	}
	ctx, cancel := context.WithTimeout(c.closing, ttl)
	defer cancel()
	for wait := minBackoff; ctx.Err() == nil; wait = min(2*wait, time.Second) {
		reqCtx, cancel := context.WithTimeout(ctx, time.Second)
		_, err := c.etcd.Revoke(reqCtx, s.id)
		cancel()
		if err == nil || leaseGone(err) {
			return
		}
		session.Sleep(ctx, wait)
	}
}

// renew renews the lease and tells whether that worked. The answer comes from the
// leader, which first makes sure that it still is the leader. ask waits only a
// sixth of the TTL, because the next request goes to another member.
func (c *Client) renew(s *lease, ttl time.Duration) bool {
	ctx, cancel := context.WithTimeout(s.Alive(), ttl/6)
	defer cancel()
	sentAt := time.Now()
	_, err := c.etcd.KeepAliveOnce(ctx, s.id)
	switch {
	case err == nil:
		s.Renew(sentAt)
	case leaseGone(err):
		s.Expire(errors.New("etcd says that the lease is gone"))
	}
	return err == nil
}
