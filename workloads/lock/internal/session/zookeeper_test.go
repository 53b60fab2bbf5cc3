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

// Acquire takes three requests, or five for a new key. Release takes one.
func TestZooKeeper_RequestCount(t *testing.T) {
	s := startZooKeeper(t, env.Spec{})
	client := s.open(t, longSession)
	noError(t, client.Check(testContext(t))) // creates the root
	var lease lock.Lease
	take := func() (err error) { lease, err = client.TryLock(testContext(t), t.Name(), 0); return err }
	release := func() error { return lease.Unlock(testContext(t)) }
	refused := func() error { wantRefused(t, client, t.Name(), "held"); return nil }
	for _, c := range []struct {
		name string
		want int
		do   func() error
	}{
		{"TryLock of a new key", 5, take}, // create, container, create; children and exists
		{"contended TryLock", 4, refused},
		{"Unlock", 1, release},
		{"TryLock of an existing key", 3, take},
		{"second Unlock", 1, release},
	} {
		// The counter includes our own srvr commands, which are subtracted, and keepalives, which
		// are tolerated.
		idle := len(s.servers)
		before := s.received(t)
		if err := c.do(); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		if sent := s.received(t) - before - idle; sent < c.want || sent > c.want+2 {
			t.Errorf("%s: %d requests, want %d", c.name, sent, c.want)
		}
	}
}

// received returns the total packets that the servers have received.
func (s *fixture) received(t *testing.T) (n int) {
	t.Helper()
	for _, at := range s.servers {
		n += must(strconv.Atoi(must(zookeeper.FourLetterWord(testContext(t), at, "srvr"))(t)["Received"]))(t)
	}
	return n
}

// The error names the znode that is not writable.
func TestZooKeeper_Permissions(t *testing.T) {
	s := startZooKeeper(t, env.Spec{})
	raw := rawZooKeeper(t, s.servers)
	noError(t, raw.AddAuth("digest", []byte("owner:secret")))
	must(raw.Create("/owned", nil, zk.FlagPersistent, zk.AuthACL(zk.PermAll)))(t)
	client := must(zookeeper.Open(testContext(t), env.Access{Addrs: s.servers}, lock.Options{Prefix: "owned/locks:"}))(t)
	defer client.Close()
	if err := client.Check(testContext(t)); lock.Kind(err) != "zookeeper-noperm" ||
		!strings.Contains(err.Error(), "/owned/locks") {
		t.Errorf("%v (%s), want zookeeper-noperm", err, lock.Kind(err))
	}
}
