package session_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// Locks in etcd and ZooKeeper that the service gives up while their client is
// well connected: its own clock does not warn it then.
func TestLock_RevokedByServer(t *testing.T) {
	forEachService(t, env.Spec{}, func(t *testing.T, s *fixture) {
		revoke := s.nodeDeleter
		if s.node == "etcd" {
			revoke = s.leaseRevoker
		}
		t.Run("while waiting", func(t *testing.T) { testRevokedWhileWaiting(t, s, revoke(t)) })
		t.Run("while holding", func(t *testing.T) { testRevokedWhileHolding(t, s, revoke(t)) })
	})
}

// leaseRevoker ends the lease of the holder of a key, 0, or of the nth that
// waits for it, and all that goes with it: as etcd does itself when it expires.
func (s *fixture) leaseRevoker(t *testing.T) func(t *testing.T, key string, nth int) {
	raw := rawEtcd(t, s.servers, "", "")
	return func(t *testing.T, key string, nth int) {
		t.Helper()
		entries := must(raw.Get(testContext(t), prefix+escaped(key)+"/", clientv3.WithPrefix(),
			clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend)))(t)
		must(raw.Revoke(testContext(t), clientv3.LeaseID(entries.Kvs[nth].Lease)))(t)
	}
}

// nodeDeleter deletes the node instead, since nobody can end another's session
// in ZooKeeper.
func (s *fixture) nodeDeleter(t *testing.T) func(t *testing.T, key string, nth int) {
	raw := rawZooKeeper(t, s.servers)
	return func(t *testing.T, key string, nth int) {
		t.Helper()
		dir := root + "/" + escaped(key)
		must(raw.Sync("/"))(t)
		entries, _, err := raw.Children(dir)
		if err != nil {
			t.Fatal(err)
		}
		number := func(name string) string { return name[len(name)-10:] } // of a sequential node
		slices.SortFunc(entries, func(a, b string) int { return cmp.Compare(number(a), number(b)) })
		if err := raw.Delete(dir+"/"+entries[nth], -1); err != nil {
			t.Fatal(err)
		}
	}
}

// Who is thrown out of the queue is not granted the lock when its turn would
// have come.
func testRevokedWhileWaiting(t *testing.T, s *fixture, revoke func(t *testing.T, key string, nth int)) {
	one := s.open(t, longSession)
	two := s.open(t, longSession)
	lease := must(one.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := s.addWaiters(t, []lock.Queuer{two}, t.Name(), 1)
	revoke(t, t.Name(), 1)
	eventually(t, "it no longer waits", func() bool { return s.queueLen(t, t.Name()) == 1 })
	if lease.Alive().Err() != nil {
		t.Errorf("the holder was told %v", context.Cause(lease.Alive()))
	}
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	g := awaitGrant(t, waiting[0])
	if g.err == nil || lock.Kind(g.err) != "session-lost" || errors.Is(g.err, lock.ErrLost) {
		t.Errorf("got %v (%s), want session-lost", g.err, lock.Kind(g.err))
	}
	if n := s.queueLen(t, t.Name()); n != 0 {
		t.Errorf("%d are left", n)
	}
	s.awaitRecovery(t, two, t.Name())
}

// The next waiter has the lock then, and who held it cannot release it. In etcd
// the lease is renewed, and so its holder is told.
func testRevokedWhileHolding(t *testing.T, s *fixture, revoke func(t *testing.T, key string, nth int)) {
	one := s.open(t, 6*time.Second) // whose renewal is not long to come
	two := s.open(t, longSession)
	lease := must(one.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := s.addWaiters(t, []lock.Queuer{two}, t.Name(), 1)
	revoke(t, t.Name(), 0)
	g := awaitGrant(t, waiting[0])
	if g.err != nil {
		t.Fatal(g.err)
	}
	if g.lease.Token() <= lease.Token() {
		t.Errorf("token %d after %d", g.lease.Token(), lease.Token())
	}
	if s.node == "etcd" {
		held, done := lock.Hold(t.Context(), lease)
		defer done()
		select {
		case <-held.Done():
		case <-time.After(testTimeout):
			t.Error("the holder is not told")
		}
		if cause := context.Cause(held); !errors.Is(cause, lock.ErrLost) {
			t.Errorf("the holder was told %v, want ErrLost", cause)
		}
	}
	if err := lease.Unlock(testContext(t)); !errors.Is(err, lock.ErrLost) {
		t.Errorf("unlock: %v, want ErrLost", err)
	}
	if n := s.queueLen(t, t.Name()); n != 1 {
		t.Errorf("%d are there, want the other's only", n)
	}
	if err := g.lease.Unlock(testContext(t)); err != nil {
		t.Errorf("unlock by the other: %v", err)
	}
	s.awaitRecovery(t, one, t.Name())
}

// awaitRecovery checks that a client locks again, once it has learned that its
// session is over, and that until then its attempts say so.
func (s *fixture) awaitRecovery(t *testing.T, locker lock.Locker, key string) {
	t.Helper()
	eventually(t, "the client locks again", func() bool {
		lease, err := locker.TryLock(testContext(t), key, 0)
		if err != nil {
			if kind := lock.Kind(err); kind != "session-lost" {
				t.Fatalf("%v (%s), want session-lost", err, kind)
			}
			return false
		}
		if err := lease.Unlock(testContext(t)); err != nil {
			t.Error(err)
		}
		return true
	})
}
