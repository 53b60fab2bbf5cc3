package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"lockcost/env/placement"
	"lockcost/env/reexec"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

const delayServerName = "exact-delay server"

// Worker returns the exact-delay server. This process runs on the servers' CPUs
// and answers each request after an exact time. It has a port for each delay.
// It also records how late its answers really were, so that it can be checked
// too.
func Worker() reexec.Worker {
	return reexec.Worker{Name: delayServerName, Run: func(_ context.Context, c *reexec.Child) error {
		var delays []time.Duration
		if err := c.Config(&delays); err != nil {
			return err
		}
		server, err := newDelayLoop(delays)
		if err != nil {
			return err
		}
		go server.serve()
		if err := c.Ready(server.addrs()); err != nil {
			return err
		}
		return c.Serve(func(json.RawMessage) (any, error) { return server.lags(), nil })
	}}
}

// DelayServer is such a process, and the driver's connections to it. It shows whether
// the driver measures a known time correctly. A nil Exact can be closed.
type DelayServer struct {
	process *reexec.Process
	clients []*redis.Client // by delay
	lags    []replyLag      // by delay; known once the process has stopped
}

// replyLag says how late the answers were at one delay, in nanoseconds.
type replyLag struct{ P50NS, P90NS int64 }

// StartDelayServer starts an Exact on these CPUs. It returns nil on systems that do
// not support it. The caller must close it.
func StartDelayServer(ctx context.Context, cpus []int, delays []time.Duration) (_ *DelayServer, err error) {
	if !delayServerSupported {
		return nil, nil
	}
	s := &DelayServer{}
	var addrs []string
	// It has priority over ordinary threads, because another server's work
	// would delay its answers.
	s.process, err = reexec.Start(ctx, reexec.Options{
		Worker: delayServerName, Config: delays, CPUs: cpus, Policy: placement.HighPriority,
	}, &addrs)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			s.Close()
		}
	}()
	for _, addr := range addrs {
		client, err := redis.Open(ctx, redis.Config{Primary: addr, PoolSize: connections})
		if err != nil {
			return nil, fmt.Errorf("%s: %w", delayServerName, err)
		}
		s.clients = append(s.clients, client)
		if err := client.Fill(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", delayServerName, err)
		}
	}
	return s, nil
}

// Locker returns a locker that sends a PING to the server instead of taking a
// lock. It is answered after the delay with this index.
func (s *DelayServer) Locker(delay int) lock.Locker { return redis.NewPing(s.clients[delay]) }

// stop asks the process how late its answers were, and ends it.
func (s *DelayServer) stop(ctx context.Context) error {
	if s == nil {
		return nil
	}
	defer s.Close()
	return s.process.Call(ctx, nil, &s.lags)
}

// Close ends the server.
func (s *DelayServer) Close() {
	if s == nil {
		return
	}
	for _, c := range s.clients {
		_ = c.Close()
	}
	_ = s.process.Close()
}
