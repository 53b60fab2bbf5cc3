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

// What happens to locks in etcd and ZooKeeper whose client is cut off.
func TestLock_NetworkFaults(t *testing.T) {
	forEachService(t, env.Spec{Network: true}, func(t *testing.T, s *fixture) {
		for name, test := range map[string]func(*testing.T, *fixture){
			"while its holder sleeps":   testExpiryWhileHolding,
			"while waiting":             testExpiryWhileWaiting,
			"cut off for a moment":      testShortPartition,
			"requests that come late":   testDelayedRequests,
			"replies that are lost":     testLostReplies,
			"no servers at the address": testUnreachable,
		} {
			t.Run(name, func(t *testing.T) { test(t, s) })
		}
	})
}

// A holder that is cut off for longer than its session learns by its own
// clock that it has lost the lock, before another gets it, and cannot release
// what that one has. Its client goes on with another session.
func testExpiryWhileHolding(t *testing.T, s *fixture) {
	proxied := s.openProxied(t, shortSession)
	locker := s.open(t, longSession)
	lease := must(proxied.TryLock(testContext(t), t.Name(), 0))(t)
	held, done := lock.Hold(t.Context(), lease)
	defer done()
	heal := s.partition(t)
	start := time.Now()
	g := awaitGrant(t, lockAsync(testContext(t), locker, t.Name()))
	t.Logf("%v after the cut another has it", time.Since(start))
	if g.err != nil {
		t.Fatal(g.err)
	}
	if held.Err() == nil || !errors.Is(context.Cause(held), lock.ErrLost) {
		t.Errorf("another has the lock, and the holder was told %v, want ErrLost", context.Cause(held))
	}
	if g.lease.Token() <= lease.Token() {
		t.Errorf("token %d after %d", g.lease.Token(), lease.Token())
	}
	heal()
	if err := lease.Unlock(testContext(t)); !errors.Is(err, lock.ErrLost) {
		t.Errorf("unlock: %v, want ErrLost", err)
	}
	again := must(proxied.TryLock(testContext(t), t.Name()+"/another", 0))(t) // in a new session
	if again.Alive().Err() != nil {
		t.Error("the new session has ended")
	}
	if _, err := proxied.TryLock(testContext(t), t.Name(), 0); err != lock.ErrHeld {
		t.Errorf("the other's lock: %v, want ErrHeld", err)
	}
	if n := s.queueLen(t, t.Name()); n != 1 {
		t.Errorf("%d are there, want the other's only", n)
	}
	for _, lease := range []lock.Lease{again, g.lease} {
		if err := lease.Unlock(testContext(t)); err != nil {
			t.Error(err)
		}
	}
}

// One whose session ends while it waits in the queue is not granted the lock.
func testExpiryWhileWaiting(t *testing.T, s *fixture) {
	proxied := s.openProxied(t, shortSession)
	locker := s.open(t, longSession)
	lease := must(locker.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := lockAsync(testContext(t), proxied, t.Name())
	eventually(t, "it waits", func() bool { return s.queueLen(t, t.Name()) == 2 })
	heal := s.partition(t)
	eventually(t, "its session has ended", func() bool { return s.queueLen(t, t.Name()) == 1 })
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Fatal(err)
	}
	heal()
	g := awaitGrant(t, waiting)
	if g.err == nil || lock.Kind(g.err) != "session-lost" || errors.Is(g.err, lock.ErrLost) {
		t.Errorf("got %v (%s), want session-lost", g.err, lock.Kind(g.err))
	}
	again := must(proxied.Lock(testContext(t), t.Name(), 0))(t)
	if err := again.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	if n := s.queueLen(t, t.Name()); n != 0 {
		t.Errorf("%d are left", n)
	}
}

// One that is cut off for less than its session keeps lock and place.
func testShortPartition(t *testing.T, s *fixture) {
	proxied := s.openProxied(t, longSession)
	locker := s.open(t, longSession)
	mine := must(proxied.TryLock(testContext(t), t.Name()+"/1", 0))(t)
	other := must(locker.TryLock(testContext(t), t.Name()+"/2", 0))(t)
	waiting := lockAsync(testContext(t), proxied, t.Name()+"/2")
	eventually(t, "it waits", func() bool { return s.queueLen(t, t.Name()+"/2") == 2 })
	heal := s.partition(t)
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := proxied.TryLock(ctx, t.Name()+"/3", 0); err == nil || lock.Kind(err) != s.node+"-timeout" {
		t.Errorf("cut off: %v (%s), want a timeout", err, lock.Kind(err))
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
		t.Error(context.Cause(mine.Alive()))
	}
	for _, lease := range []lock.Lease{mine, g.lease} {
		if err := lease.Unlock(testContext(t)); err != nil {
			t.Error(err)
		}
	}
	eventually(t, "nothing is left of the attempt that was given up", func() bool { return s.queueLen(t, t.Name()+"/3") == 0 })
}

// A request that reaches the servers after its sender has given up, and has
// undone it, locks nothing.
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
			t.Error("locked while cut off")
		}
		cancel()
	}
	heal()
	// What was held back is delivered before any new request is.
	must(proxied.TryLock(testContext(t), t.Name()+"/after", 0))(t)
	eventually(t, "nothing is left", func() bool { return s.queueLen(t, t.Name()) == 0 })
	lease := must(proxied.TryLock(testContext(t), t.Name(), 0))(t)
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
}

// Attempts and releases whose replies are lost, at whatever message that is,
// leave nothing that nobody knows of, while their session lives on.
func testLostReplies(t *testing.T, s *fixture) {
	l, err := proxytest.New(s.servers[0])
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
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
		eventually(t, "nothing is left", func() bool { return s.queueLen(t, t.Name()) == 0 })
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
			t.Fatal("opened")
		}
		if !strings.Contains(err.Error(), addr) {
			t.Errorf("%s: %v does not name %s", name, err, addr)
		}
		if elapsed := time.Since(start); elapsed > testTimeout {
			t.Errorf("%s: %v", name, elapsed)
		}
		t.Logf("%s: after %v: %v (%s)", name, time.Since(start), err, lock.Kind(err))
	}
}
