package session_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
)

func TestLock_ServerFaults(t *testing.T) {
	forEachService(t, env.Spec{}, func(t *testing.T, s *fixture) {
		t.Run("leader killed", func(t *testing.T) { testLeaderFailure(t, s, s.Faults.Kill, s.restart) })
		t.Run("leader paused", func(t *testing.T) { testLeaderFailure(t, s, s.Faults.Pause, s.Faults.Resume) })
		t.Run("quorum lost", func(t *testing.T) { testQuorumLoss(t, s) })
	})
}

func (s *fixture) restart(node string) error {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	_, err := s.Faults.Restart(ctx, node)
	return err
}

// A lock and its queue survive a leader failure.
func testLeaderFailure(t *testing.T, s *fixture, fail, repair func(node string) error) {
	holder := s.open(t, longSession)
	other := s.open(t, longSession)
	lease := must(holder.TryLock(testContext(t), t.Name(), 0))(t)
	waiting := lockAsync(testContext(t), other, t.Name())
	eventually(t, "the waiter is queued", func() bool { return s.queueLen(t, t.Name()) == 2 })
	var leader string
	eventually(t, "there is a leader", func() bool { leader = s.leader(t); return leader != "" })
	if err := fail(leader); err != nil {
		t.Fatal(err)
	}
	start, attempt := time.Now(), 0
	eventually(t, "locks are granted again", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		attempt++ // use a new key: a timed-out attempt is undone asynchronously
		other, err := other.TryLock(ctx, fmt.Sprint(t.Name(), "/", attempt), 0)
		if err == nil {
			err = other.Unlock(ctx)
		}
		return err == nil
	})
	t.Logf("locks are granted again after %v", time.Since(start))
	select {
	case g := <-waiting:
		if g.err == nil && lease.Alive().Err() == nil {
			t.Error("the waiter got the lock, and the holder still has it")
		}
		t.Fatalf("Lock returned early with %v; holder's lease: %v", g.err, context.Cause(lease.Alive()))
	default:
	}
	if err := lease.Alive().Err(); err != nil {
		t.Errorf("the session was lost with the leader: %v", context.Cause(lease.Alive()))
	}
	// The holder may still be connected to the paused leader.
	for {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		err := lease.Unlock(ctx)
		cancel()
		if err == nil || errors.Is(err, lock.ErrLost) { // an earlier attempt succeeded
			break
		}
		if time.Since(start) > testTimeout {
			t.Fatal(err)
		}
	}
	if g := awaitGrant(t, waiting); g.err != nil {
		t.Errorf("the waiter: %v", g.err)
	} else if err := g.lease.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	t.Logf("the lock was passed on after %v", time.Since(start))
	if err := repair(leader); err != nil {
		t.Fatal(err)
	}
	eventually(t, "all agree on a leader", func() bool { return s.leader(t) != "" })
	eventually(t, "the queue is empty", func() bool { return s.queueLen(t, t.Name()) == 0 })
}

// Without a quorum, attempts fail promptly, holders expire by their local clock, and no
// session can be opened. The client recovers when the quorum returns.
func testQuorumLoss(t *testing.T, s *fixture) {
	client := s.open(t, shortSession)
	locker := client
	lease := must(locker.TryLock(testContext(t), t.Name(), 0))(t)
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
	again := must(locker.Lock(testContext(t), t.Name(), 0))(t)
	if err := again.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
	eventually(t, "the queue is empty", func() bool { return s.queueLen(t, t.Name()+"/another") == 0 })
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
