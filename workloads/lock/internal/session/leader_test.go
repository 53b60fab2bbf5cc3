package session_test

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
)

func TestLock_ServerFaults(t *testing.T) {
	forEachService(t, env.Spec{MinSession: 2 * time.Second}, func(t *testing.T, s *fixture) {
		t.Run("leader killed", func(t *testing.T) { testLeaderFailure(t, s, true, s.Faults.Kill, s.restart) })
		t.Run("leader paused", func(t *testing.T) { testLeaderFailure(t, s, false, s.Faults.Pause, s.Faults.Resume) })
		t.Run("quorum lost", func(t *testing.T) { testQuorumLoss(t, s) })
	})
}

func (s *fixture) restart(node string) error {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	_, err := s.Faults.Restart(ctx, node)
	return err
}

// A lock and its queue survive a leader failure. That is not guaranteed for a client that
// dials a paused leader, because its read and handshake timeouts can add up to the session
// TTL; dialLeader is false in that case.
func testLeaderFailure(t *testing.T, s *fixture, dialLeader bool, fail, repair func(node string) error) {
	leader := s.awaitLeader(t)
	var servers []string
	for _, n := range s.Nodes {
		if dialLeader || n.Name != leader {
			servers = append(servers, n.Addr)
		}
	}
	holder := s.openAt(t, servers, 2*longSession)
	other := s.openAt(t, servers, 2*longSession)
	lease := awaitLock(t, holder, t.Name())
	waiting := lockAsync(t.Context(), other, t.Name())
	s.awaitQueueLen(t, t.Name(), 2)
	awaitLock(t, other, t.Name()+"/before") // lets the reply to the waiter's write arrive

	if err := fail(leader); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := repair(leader); err != nil {
			t.Fatal(err)
		}
		s.awaitLeader(t)
		s.awaitQueueLen(t, t.Name(), 0)
	}()
	awaitLock(t, holder, t.Name()+"/holder")
	awaitLock(t, other, t.Name()+"/other")
	select {
	case g := <-waiting:
		t.Fatalf("Lock returned %v before the holder released the lock", g.err)
	default:
	}
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Fatalf("Unlock after the election: %v", err)
	}
	if g := awaitGrant(t, waiting); g.err != nil {
		t.Errorf("the waiter got %v, want the lock", g.err)
	} else if err := g.lease.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
}

// Without a quorum, attempts fail promptly, holders expire by their local clock, and no
// session can be opened. The client recovers when the quorum returns.
func testQuorumLoss(t *testing.T, s *fixture) {
	client := s.open(t, shortSession)
	locker := client
	lease := awaitLock(t, locker, t.Name())
	for _, node := range s.nodes()[:2] {
		if err := s.Faults.Pause(node); err != nil {
			t.Fatal(err)
		}
	}
	start := time.Now()
	select {
	case <-lease.Alive().Done():
		t.Logf("the holder was notified after %v: %v", time.Since(start), context.Cause(lease.Alive()))
	case <-time.After(testTimeout):
		t.Error("the holder was not notified")
	}
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		_, err := locker.TryLock(ctx, t.Name()+"/another", 0)
		cancel()
		kind := lock.Kind(err)
		if err == nil || kind != "session-lost" && !strings.HasPrefix(kind, s.node+"-") ||
			!strings.Contains(err.Error(), s.servers[0]) {
			t.Errorf("got %v (%s), want a failure that names %s", err, kind, s.servers[0])
		}
		t.Log(kind, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	if err := client.Check(ctx); err == nil {
		t.Error("Check succeeded without a quorum")
	} else {
		t.Log(err)
	}
	if other, err := s.connect(ctx, s.servers, longSession); err == nil {
		t.Error("a session was opened without a majority")
		other.Close()
	} else {
		t.Log(err)
	}
	cancel()
	for _, node := range s.nodes()[:2] {
		if err := s.Faults.Resume(node); err != nil {
			t.Fatal(err)
		}
	}
	again := awaitLock(t, locker, t.Name())
	if err := again.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	s.awaitQueueLen(t, t.Name()+"/another", 0)
}

// silentServer accepts connections and never answers.
func silentServer(t *testing.T) (addr string) {
	t.Helper()
	listener := must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { conn.Close() })
		}
	}()
	return listener.Addr().String()
}
