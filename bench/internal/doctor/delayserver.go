package doctor

import (
	"context"
	"fmt"
	"time"

	"lockcost/env/placement"
	"lockcost/env/reexec"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

const delayServerName = "fixed-delay server"

// Worker returns the fixed-delay server, which listens on one port per delay and replies
// to each request after that delay. It records its own lag, so that its error can be
// separated from the driver's.
func Worker() reexec.Worker {
	return reexec.NewWorker(delayServerName, func(_ context.Context, delays []time.Duration, c *reexec.Child) error {
		server, err := newDelayLoop(delays)
		if err != nil {
			return err
		}
		go server.serve()
		return reexec.Serve(c, server.addrs(), func(any) (any, error) { return server.lags(), nil })
	})
}

// DelayServer is a running fixed-delay server and the driver's connections to it.
type DelayServer struct {
	process *reexec.Process
	clients []*redis.Client // by delay
	lags    []replyLag      // by delay; set by stop
}

// replyLag is how late the server's replies were, in nanoseconds.
type replyLag struct{ P50NS, P90NS int64 }

// StartDelayServer starts a DelayServer on cpus. It returns nil, nil on unsupported
// systems.
func StartDelayServer(ctx context.Context, cpus []int, delays []time.Duration) (_ *DelayServer, err error) {
	if !delayServerSupported {
		return nil, nil
	}
	s := &DelayServer{}
	var addrs []string
	// Raise its priority so that other servers do not delay its replies.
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

// Locker returns a locker that sends PING to the port of the delay with this index.
func (s *DelayServer) Locker(delay int) lock.Locker { return redis.NewPing(s.clients[delay]) }

// stop collects the server's reply lag and shuts it down.
func (s *DelayServer) stop(ctx context.Context) error {
	if s == nil {
		return nil
	}
	defer s.Close()
	return s.process.Call(ctx, nil, &s.lags)
}

// Close shuts the server down. It is a no-op on a nil DelayServer.
func (s *DelayServer) Close() {
	if s == nil {
		return
	}
	for _, c := range s.clients {
		_ = c.Close()
	}
	_ = s.process.Close()
}
