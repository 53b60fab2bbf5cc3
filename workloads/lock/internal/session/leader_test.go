package session_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/workloads/lock"
)

func TestLock_ServerFaults(t *testing.T) {
	forEachService(t, env.Spec{MinSession: 2 * time.Second}, func(t *testing.T, s *fixture) {
		envtest.Weekly(t, "zookeeper")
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

	noError(t, fail(leader))
	defer func() {
		noError(t, repair(leader))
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
	noError(t, lease.Unlock(testContext(t)))
	noError(t, awaitGrant(t, waiting).Unlock(testContext(t)))
}

// Without a quorum, attempts fail promptly, holders expire by their local clock, and no
// session can be opened. The client recovers when the quorum returns.
func testQuorumLoss(t *testing.T, s *fixture) {
	client := s.open(t, shortSession)
	lease := awaitLock(t, client, t.Name())
	for _, node := range s.nodes()[:2] {
		noError(t, s.Faults.Pause(node))
	}
	awaitLoss(t, lease)
	for range 3 {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		_, err := client.TryLock(ctx, t.Name()+"/another", 0)
		cancel()
		kind := lock.Kind(err)
		if err == nil || kind != "session-lost" && !strings.HasPrefix(kind, s.service.Name+"-") ||
			!strings.Contains(err.Error(), s.servers[0]) {
			t.Errorf("got %v (%s), want a failure that names %s", err, kind, s.servers[0])
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	if err := client.Check(ctx); err == nil {
		t.Error("Check succeeded without a quorum")
	}
	if other, err := s.connect(ctx, s.servers, longSession); err == nil {
		t.Error("a session was opened without a majority")
		other.Close()
	}
	cancel()
	for _, node := range s.nodes()[:2] {
		noError(t, s.Faults.Resume(node))
	}
	again := awaitLock(t, client, t.Name())
	noError(t, again.Unlock(testContext(t)))
	s.awaitQueueLen(t, t.Name()+"/another", 0)
}
