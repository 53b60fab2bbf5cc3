package redis_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// stallingProxy, once armed, blackholes the next connection that sends a request.
type stallingProxy struct {
	net.Listener
	armed   atomic.Bool
	stalled chan struct{} // closed when a connection has stalled
}

func newStallingProxy(t *testing.T, target string) *stallingProxy {
	t.Helper()
	s := &stallingProxy{Listener: must(net.Listen("tcp", "127.0.0.1:0"))(t), stalled: make(chan struct{})}
	var mu sync.Mutex
	var open []net.Conn
	t.Cleanup(func() {
		s.Close()
		mu.Lock()
		defer mu.Unlock()
		for _, c := range open {
			c.Close()
		}
	})
	go func() {
		for {
			client, err := s.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			mu.Lock()
			open = append(open, client, server)
			mu.Unlock()
			go func() { _, _ = io.Copy(client, server); client.Close() }()
			go s.forwardRequests(server, client)
		}
	}()
	return s
}

func (s *stallingProxy) forwardRequests(server, client net.Conn) {
	defer server.Close()
	buffer := make([]byte, 4096)
	for {
		n, err := client.Read(buffer)
		if err != nil {
			return
		}
		if s.armed.CompareAndSwap(true, false) {
			close(s.stalled)
			_, _ = io.Copy(io.Discard, client)
			return
		}
		if _, err := server.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// A stalled renewal does not delay those of other locks.
func TestWatchdog_StalledRenewal(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	relay := newStallingProxy(t, s.Redis.Primary)
	client := s.open(t, redis.Config{Primary: relay.Addr().String(), PoolSize: 8, ReadTimeout: testTimeout})
	watchdog := redis.NewWatchdog(client, redis.WatchdogOptions{Notify: true})
	t.Cleanup(func() { watchdog.Close() })
	var leases []lock.Lease
	for i := range 20 {
		leases = append(leases, must(watchdog.TryLock(t.Context(), fmt.Sprint(prefix, i), 3*time.Second))(t))
	}
	relay.armed.Store(true)
	<-relay.stalled
	before := watchdog.Renewals()
	eventually(t, "the others have been renewed", func() bool { return watchdog.Renewals().Count >= before.Count+19 })
	notified := 0
	for _, lease := range leases {
		if context.Cause(lease.Alive()) != nil {
			notified++
		}
	}
	if notified > 1 {
		t.Errorf("%d holders were notified, want at most 1", notified)
	}
}
