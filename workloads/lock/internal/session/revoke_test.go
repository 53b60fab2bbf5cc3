package session_test

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
)

// The client stays connected, so its local expiry timer cannot detect the loss.
func TestLock_RevokedByServer(t *testing.T) {
	forEachService(t, env.Spec{}, func(t *testing.T, s *fixture) {
		revoke := s.nodeDeleter
		if s.service == etcd.Service {
			revoke = s.leaseRevoker
		}
		t.Run("while waiting", func(t *testing.T) { testRevokedWhileWaiting(t, s, revoke(t)) })
		t.Run("while holding", func(t *testing.T) { testRevokedWhileHolding(t, s, revoke(t)) })
	})
}

// leaseRevoker returns a function that revokes the lease of the nth queue entry; 0 is the
// holder.
func (s *fixture) leaseRevoker(t *testing.T) func(t *testing.T, key string, nth int) {
	raw := rawEtcd(t, s.servers)
	return func(t *testing.T, key string, nth int) {
		t.Helper()
		entries := must(raw.Get(testContext(t), prefix+url.PathEscape(key)+"/", clientv3.WithPrefix(),
			clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend)))(t)
		must(raw.Revoke(testContext(t), clientv3.LeaseID(entries.Kvs[nth].Lease)))(t)
	}
}

// nodeDeleter deletes the znode instead, because ZooKeeper cannot expire another client's
// session.
func (s *fixture) nodeDeleter(t *testing.T) func(t *testing.T, key string, nth int) {
	raw := rawZooKeeper(t, s.servers)
	return func(t *testing.T, key string, nth int) {
		t.Helper()
		dir := root + "/" + url.PathEscape(key)
		must(raw.Sync("/"))(t)
		entries, _, err := raw.Children(dir)
		if err != nil {
			t.Fatal(err)
		}
		number := func(name string) string { return name[len(name)-10:] } // of a sequential node
		slices.SortFunc(entries, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
		noError(t, raw.Delete(dir+"/"+entries[nth], -1))
	}
}

// A waiter whose entry is removed must not be granted the lock.
func testRevokedWhileWaiting(t *testing.T, s *fixture, revoke func(t *testing.T, key string, nth int)) {
	one := s.open(t, longSession)
	two := s.open(t, longSession)
	lease := must(one.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := s.addWaiters(t, []lock.Queuer{two}, t.Name(), 1)
	revoke(t, t.Name(), 1)
	s.awaitQueueLen(t, t.Name(), 1)
	if lease.Alive().Err() != nil {
		t.Errorf("the holder's lease ended with %v", context.Cause(lease.Alive()))
	}
	noError(t, lease.Unlock(testContext(t)))
	wantKind(t, awaitResult(t, waiting[0]).err, "session-lost")
	s.wantQueueLen(t, t.Name(), 0)
	s.awaitRecovery(t, two, t.Name())
}

// The lock passes to the next waiter, and the old holder cannot release it. On etcd, the
// next renewal notifies the old holder.
func testRevokedWhileHolding(t *testing.T, s *fixture, revoke func(t *testing.T, key string, nth int)) {
	one := s.open(t, 6*time.Second) // renews every 2 s
	two := s.open(t, longSession)
	lease := must(one.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := s.addWaiters(t, []lock.Queuer{two}, t.Name(), 1)
	revoke(t, t.Name(), 0)
	next := awaitGrant(t, waiting[0])
	wantLaterToken(t, next.Token(), lease.Token())
	if s.service == etcd.Service {
		awaitLoss(t, lease)
	}
	wantKind(t, lease.Unlock(testContext(t)), "lost")
	s.wantQueueLen(t, t.Name(), 1)
	noError(t, next.Unlock(testContext(t)))
	s.awaitRecovery(t, one, t.Name())
}

// awaitRecovery waits until the client can lock again. Until then, attempts must fail with
// session-lost.
func (s *fixture) awaitRecovery(t *testing.T, locker lock.Locker, key string) {
	t.Helper()
	envtest.Eventually(t, "the client locks again", func() error {
		lease, err := locker.TryLock(testContext(t), key, 0)
		if err == nil {
			noError(t, lease.Unlock(testContext(t)))
		} else {
			wantKind(t, err, "session-lost")
		}
		return err
	})
}
