package session_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/proxy/proxytest"
	"lockcost/workloads/lock"
)

func TestLock_NetworkFaults(t *testing.T) {
	forEachService(t, env.Spec{Network: true}, func(t *testing.T, s *fixture) {
		for name, test := range map[string]func(*testing.T, *fixture){
			"expiry while holding": testExpiryWhileHolding,
			"expiry while waiting": testExpiryWhileWaiting,
			"short partition":      testShortPartition,
			"delayed requests":     testDelayedRequests,
			"lost replies":         testLostReplies,
			"unreachable":          testUnreachable,
		} {
			t.Run(name, func(t *testing.T) { test(t, s) })
		}
	})
}

// A partitioned holder expires locally before the lock is granted again, cannot release
// the new holder's lock, and recovers with a new session.
func testExpiryWhileHolding(t *testing.T, s *fixture) {
	locker := s.open(t, longSession)
	proxied := s.openProxied(t, shortSession)
	lease := must(proxied.TryLock(testContext(t), t.Name(), 0))(t)
	held, done := lock.Hold(t.Context(), lease)
	defer done()
	heal := s.partition(t)
	start := time.Now()
	g := awaitGrant(t, lockAsync(testContext(t), locker, t.Name()))
	t.Logf("granted again %v after the partition", time.Since(start))
	if g.err != nil {
		t.Fatal(g.err)
	}
	if held.Err() == nil || !errors.Is(context.Cause(held), lock.ErrLost) {
		t.Errorf("granted again while the old lease's cause is %v, want ErrLost", context.Cause(held))
	}
	if g.lease.Token() <= lease.Token() {
		t.Errorf("got token %d, want more than %d", g.lease.Token(), lease.Token())
	}
	heal()
	if err := lease.Unlock(testContext(t)); !errors.Is(err, lock.ErrLost) {
		t.Errorf("unlock: %v, want ErrLost", err)
	}
	again := awaitLock(t, proxied, t.Name()+"/another") // in a new session
	if again.Alive().Err() != nil {
		t.Error("the new session has ended")
	}
	if _, err := proxied.TryLock(testContext(t), t.Name(), 0); err != lock.ErrHeld {
		t.Errorf("the other's lock: %v, want ErrHeld", err)
	}
	if n := s.queueLen(t, t.Name()); n != 1 {
		t.Errorf("queue length = %d, want 1", n)
	}
	for _, lease := range []lock.Lease{again, g.lease} {
		if err := lease.Unlock(testContext(t)); err != nil {
			t.Error(err)
		}
	}
}

// awaitReplies takes another lock through the same connection. An entry is visible on the
// server before its client has the reply, and a partition in between would fail the enqueue.
func awaitReplies(t *testing.T, locker lock.Locker) {
	t.Helper()
	lease := must(locker.TryLock(testContext(t), t.Name()+"/barrier", 0))(t)
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Fatal(err)
	}
}

// A waiter whose session expires is not granted the lock.
func testExpiryWhileWaiting(t *testing.T, s *fixture) {
	locker := s.open(t, longSession)
	proxied := s.openProxied(t, shortSession)
	lease := must(locker.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := lockAsync(testContext(t), proxied, t.Name())
	s.awaitQueueLen(t, t.Name(), 2)
	awaitReplies(t, proxied)
	heal := s.partition(t)
	s.awaitQueueLen(t, t.Name(), 1)
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Fatal(err)
	}
	heal()
	g := awaitGrant(t, waiting)
	if g.err == nil || lock.Kind(g.err) != "session-lost" || errors.Is(g.err, lock.ErrLost) {
		t.Errorf("got %v (%s), want session-lost", g.err, lock.Kind(g.err))
	}
	again := awaitLock(t, proxied, t.Name())
	if err := again.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	if n := s.queueLen(t, t.Name()); n != 0 {
		t.Errorf("queue length = %d, want 0", n)
	}
}

// Locks and queue positions survive a partition shorter than the session TTL.
func testShortPartition(t *testing.T, s *fixture) {
	proxied := s.openProxied(t, longSession)
	locker := s.open(t, longSession)
	mine := must(proxied.TryLock(testContext(t), t.Name()+"/1", 0))(t)
	other := must(locker.TryLock(testContext(t), t.Name()+"/2", 0))(t)
	waiting := lockAsync(testContext(t), proxied, t.Name()+"/2")
	s.awaitQueueLen(t, t.Name()+"/2", 2)
	awaitReplies(t, proxied)
	heal := s.partition(t)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := proxied.TryLock(ctx, t.Name()+"/3", 0); err == nil || lock.Kind(err) != s.node+"-timeout" {
		t.Errorf("partitioned: %v (%s), want a timeout", err, lock.Kind(err))
	}
	if err := other.Unlock(testContext(t)); err != nil {
		t.Fatal(err)
	}
	heal()
	g := awaitGrant(t, waiting)
	if g.err != nil {
		t.Fatal(g.err)
	}
	if mine.Alive().Err() != nil {
		t.Errorf("the lease ended with %v, want it alive", context.Cause(mine.Alive()))
	}
	for _, lease := range []lock.Lease{mine, g.lease} {
		if err := lease.Unlock(testContext(t)); err != nil {
			t.Error(err)
		}
	}
	s.awaitQueueLen(t, t.Name()+"/3", 0)
}

// A request that arrives after it was abandoned must not leave a lock.
func testDelayedRequests(t *testing.T, s *fixture) {
	proxied := s.openProxied(t, longSession)
	warm := must(proxied.TryLock(testContext(t), t.Name()+"/warm", 0))(t)
	if err := warm.Unlock(testContext(t)); err != nil {
		t.Fatal(err)
	}
	heal := s.partition(t)
	for range 5 {
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if _, err := proxied.TryLock(ctx, t.Name(), 0); err == nil {
			t.Error("locked while partitioned")
		}
		cancel()
	}
	heal()
	// Held requests are delivered before this one.
	must(proxied.TryLock(testContext(t), t.Name()+"/after", 0))(t)
	s.awaitQueueLen(t, t.Name(), 0)
	lease := must(proxied.TryLock(testContext(t), t.Name(), 0))(t)
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
}

// Losing any reply leaves no orphaned entry in a live session.
func testLostReplies(t *testing.T, s *fixture) {
	l := proxytest.New(t, s.servers[0])
	locker := s.openAt(t, []string{l.Addr()}, longSession)
	var granted, lost int
	for i := range 12 {
		l.CutReply(1 + i%3)
		lease, err := locker.TryLock(testContext(t), t.Name(), 0)
		if err == nil {
			granted++
			if lease.Token() == 0 {
				t.Error("no token")
			}
			err = lease.Unlock(testContext(t))
		}
		if err != nil {
			lost++
			if kind := lock.Kind(err); !strings.HasPrefix(kind, s.node+"-") {
				t.Errorf("%v (%s), want a failure of %s", err, kind, s.node)
			}
		}
		l.Heal()
		s.awaitQueueLen(t, t.Name(), 0)
	}
	t.Logf("%d granted, %d lost", granted, lost)
}

func testUnreachable(t *testing.T, s *fixture) {
	for name, addr := range map[string]string{"closed": "127.0.0.1:1", "silent": silentServer(t)} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		start := time.Now()
		client, err := s.connect(ctx, []string{addr}, longSession)
		cancel()
		if err == nil {
			client.Close()
			t.Fatal("Open succeeded, want an error")
		}
		if !strings.Contains(err.Error(), addr) {
			t.Errorf("%s: %v does not name %s", name, err, addr)
		}
		if elapsed := time.Since(start); elapsed > testTimeout {
			t.Errorf("%s took %v, want at most %v", name, elapsed, testTimeout)
		}
		t.Logf("%s: after %v: %v (%s)", name, time.Since(start), err, lock.Kind(err))
	}
}
