package session_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/workloads/lock"
)

func TestLock_NetworkFaults(t *testing.T) {
	forEachService(t, env.Spec{Network: true}, func(t *testing.T, s *fixture) {
		envtest.Weekly(t, "zookeeper")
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
	heal := s.partition(t)
	next := awaitGrant(t, lockAsync(testContext(t), locker, t.Name()))
	wantKind(t, context.Cause(lease.Alive()), "lost")
	wantLaterToken(t, next.Token(), lease.Token())
	heal()
	wantKind(t, lease.Unlock(testContext(t)), "lost")
	again := awaitLock(t, proxied, t.Name()+"/another") // in a new session
	if again.Alive().Err() != nil {
		t.Error("the new session has ended")
	}
	wantRefused(t, proxied, t.Name(), "held")
	s.wantQueueLen(t, t.Name(), 1)
	for _, lease := range []lock.Lease{again, next} {
		noError(t, lease.Unlock(testContext(t)))
	}
}

// awaitReplies takes another lock through the same connection. An entry is visible on the
// server before its client has the reply, and a partition or a cancellation in between would fail the enqueue.
func awaitReplies(t *testing.T, locker lock.Locker) {
	t.Helper()
	lease := must(locker.TryLock(testContext(t), t.Name()+"/barrier", 0))(t)
	noError(t, lease.Unlock(testContext(t)))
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
	noError(t, lease.Unlock(testContext(t)))
	heal()
	wantKind(t, awaitResult(t, waiting).err, "session-lost")
	again := awaitLock(t, proxied, t.Name())
	noError(t, again.Unlock(testContext(t)))
	s.wantQueueLen(t, t.Name(), 0)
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
	if _, err := proxied.TryLock(ctx, t.Name()+"/3", 0); err == nil || lock.Kind(err) != s.service.Name+"-timeout" {
		t.Errorf("partitioned: %v (%s), want a timeout", err, lock.Kind(err))
	}
	noError(t, other.Unlock(testContext(t)))
	heal()
	next := awaitGrant(t, waiting)
	if mine.Alive().Err() != nil {
		t.Errorf("the lease ended with %v, want it alive", context.Cause(mine.Alive()))
	}
	for _, lease := range []lock.Lease{mine, next} {
		noError(t, lease.Unlock(testContext(t)))
	}
	s.awaitQueueLen(t, t.Name()+"/3", 0)
}

// A request that arrives after it was abandoned must not leave a lock.
func testDelayedRequests(t *testing.T, s *fixture) {
	proxied := s.openProxied(t, longSession)
	warm := must(proxied.TryLock(testContext(t), t.Name()+"/warm", 0))(t)
	noError(t, warm.Unlock(testContext(t)))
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
	noError(t, lease.Unlock(testContext(t)))
}

// Losing any reply leaves no orphaned entry in a live session.
func testLostReplies(t *testing.T, s *fixture) {
	l := proxytest.New(t, s.servers[0])
	locker := s.openAt(t, []string{l.Addr()}, longSession)
	for i := range 12 {
		l.CutReply(1 + i%3)
		lease, err := locker.TryLock(testContext(t), t.Name(), 0)
		if err == nil {
			if lease.Token() == 0 {
				t.Error("no token")
			}
			err = lease.Unlock(testContext(t))
		}
		if err != nil {
			if kind := lock.Kind(err); !strings.HasPrefix(kind, s.service.Name+"-") {
				t.Errorf("%v (%s), want a failure of %s", err, kind, s.service.Name)
			}
		}
		l.Heal()
		s.awaitQueueLen(t, t.Name(), 0)
	}
}

// Open gives up at the deadline, and names the server.
func testUnreachable(t *testing.T, s *fixture) {
	silent := must(net.Listen("tcp", "127.0.0.1:0"))(t) // the kernel accepts connections, and nobody answers
	defer silent.Close()
	for _, addr := range []string{"127.0.0.1:1", silent.Addr().String()} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		start := time.Now()
		_, err := s.connect(ctx, []string{addr}, longSession)
		cancel()
		if elapsed := time.Since(start); err == nil || !strings.Contains(err.Error(), addr) || elapsed > testTimeout {
			t.Errorf("got %v after %v, want an error that names %s within %v", err, elapsed, addr, testTimeout)
		}
	}
}
