package session_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/zookeeper"
)

// What a lock costs is two round trips, of which the second has two requests,
// and two more where the key is new; one to release it.
func TestZooKeeper_RequestCount(t *testing.T) {
	s := startZooKeeper(t, env.Spec{NoRedis: true, Durability: env.Relaxed})
	client := s.open(t, longSession)
	locker := client
	if err := client.Check(testContext(t)); err != nil { // which makes the root
		t.Fatal(err)
	}
	var lease lock.Lease
	take := func() (err error) { lease, err = locker.TryLock(testContext(t), t.Name(), 0); return err }
	release := func() error { return lease.Unlock(testContext(t)) }
	refused := func() error {
		if _, err := locker.TryLock(testContext(t), t.Name(), 0); err != lock.ErrHeld {
			t.Errorf("got %v, want ErrHeld", err)
		}
		return nil
	}
	for _, c := range []struct {
		name string
		want int
		do   func() error
	}{
		{"a lock of a new key", 5, take}, // create, container, create; children and exists
		{"a lock that is held", 4, refused},
		{"a release", 1, release},
		{"a lock of a known key", 3, take},
		{"its release", 1, release},
	} {
		// Pings and what confirms sessions is counted too, so that the least
		// of some counts is the cost of nothing, and of one it may be too many.
		idle := s.received(t)
		idle = s.received(t) - idle
		before := s.received(t)
		if err := c.do(); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if sent := s.received(t) - before - idle; sent < c.want || sent > c.want+2 {
			t.Errorf("%s: %d requests, want %d", c.name, sent, c.want)
		}
	}
}

// received is how many packets the servers have had.
func (s *fixture) received(t *testing.T) (n int) {
	t.Helper()
	for _, at := range s.servers {
		for line := range strings.Lines(must(zookeeper.FourLetterWord(testContext(t), at, "srvr"))(t)) {
			if value, ok := strings.CutPrefix(line, "Received: "); ok {
				n += must(strconv.Atoi(strings.TrimSpace(value)))(t)
			}
		}
	}
	return n
}

// Who may not write below the root is told so.
func TestZooKeeper_Permissions(t *testing.T) {
	s := startZooKeeper(t, env.Spec{NoRedis: true, Durability: env.Relaxed})
	raw := rawZooKeeper(t, s.servers)
	if err := raw.AddAuth("digest", []byte("owner:secret")); err != nil {
		t.Fatal(err)
	}
	must(raw.Create("/owned", nil, zk.FlagPersistent, zk.AuthACL(zk.PermAll)))(t)
	client := must(zookeeper.Open(testContext(t), zookeeper.Config{Servers: s.servers, Root: "/owned/locks", SessionTimeout: longSession}))(t)
	defer client.Close()
	if err := client.Check(testContext(t)); lock.Kind(err) != "zookeeper-noperm" || !strings.Contains(err.Error(), "/owned/locks") {
		t.Errorf("%v (%s), want zookeeper-noperm", err, lock.Kind(err))
	}
	for _, root := range []string{"/", "locks", "/locks/"} {
		if _, err := zookeeper.Open(testContext(t), zookeeper.Config{Servers: s.servers, Root: root}); err == nil {
			t.Errorf("root %q was accepted", root)
		}
	}
}
