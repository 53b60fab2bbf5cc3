package etcd

import (
	"cmp"
	"context"
	"errors"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"lockcost/env/poll"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// minBackoff is the initial delay between retries.
const minBackoff = 20 * time.Millisecond

// lease is a session backed by an etcd lease, renewed three times per TTL.
//
// The library's concurrency.Session is not used, because it detects expiry too late. It counts from the arrival of
// the last reply, checks once a second, and waits DialTimeout + 1 s for the first reply (see deadlineLoop in the
// library's lease.go). It also loses leases needlessly, because it renews over a single stream, and takes 13 s to
// notice that the member at the other end is paused.
type lease struct {
	*session.Lifetime
	etcd   *clientv3.Client
	prefix string
	id     clientv3.LeaseID
}

// openSession gets a lease in one round trip.
func openSession(ctx context.Context, etcd *clientv3.Client, o lock.Options) (session.Session, error) {
	sentAt := time.Now()
	granted, err := etcd.Grant(ctx, int64((cmp.Or(o.TTL, session.DefaultTTL)+time.Second-1)/time.Second))
	if err != nil {
		return nil, classify(err)
	}
	ttl := time.Duration(granted.TTL) * time.Second // may be more than we asked for
	s := &lease{Lifetime: session.NewLifetime(sentAt, ttl), etcd: etcd, prefix: o.Prefix, id: granted.ID}
	go s.keepAlive(ttl)
	return s, nil
}

// keepAlive renews the lease until the session expires.
func (s *lease) keepAlive(ttl time.Duration) {
	defer s.revoke(ttl)
	ticker := time.NewTicker(ttl / 3)
	defer ticker.Stop()
	for {
		select {
		case <-s.Alive().Done():
			return
		case <-ticker.C:
		}
		for !s.renew(ttl) && !s.Expired() {
			_ = poll.Sleep(s.Alive(), minBackoff)
		}
	}
}

// revoke revokes the lease of an expired session, and retries for up to one TTL. If the session has expired only
// by the local clock, etcd may still have the lease and its locks.
func (s *lease) revoke(ttl time.Duration) {
	if errors.Is(context.Cause(s.Alive()), lock.ErrClosed) {
		return // Close revokes the lease
	}
	ctx, cancel := context.WithTimeout(s.etcd.Ctx(), ttl)
	defer cancel()
	for wait := minBackoff; ctx.Err() == nil; wait = min(2*wait, time.Second) {
		reqCtx, cancel := context.WithTimeout(ctx, time.Second)
		_, err := s.etcd.Revoke(reqCtx, s.id)
		cancel()
		if err == nil || leaseGone(err) {
			return
		}
		_ = poll.Sleep(ctx, wait)
	}
}

// renew reports whether the leader renewed the lease. Its short timeout leaves time to
// retry on another member.
func (s *lease) renew(ttl time.Duration) bool {
	ctx, cancel := context.WithTimeout(s.Alive(), ttl/6)
	defer cancel()
	sentAt := time.Now()
	_, err := s.etcd.KeepAliveOnce(ctx, s.id)
	switch {
	case err == nil:
		s.Renew(sentAt)
	case leaseGone(err):
		s.Expire(errors.New("etcd lease not found"))
	}
	return err == nil
}
