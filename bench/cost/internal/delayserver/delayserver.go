// Package delayserver provides a server that answers Redis's PING after a fixed delay. The
// true latency is known, so the rest of a measurement is the load generator's error.
package delayserver

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/env"
	"lockcost/env/reexec"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

const (
	name        = "fixed-delay server"
	connections = 50
)

// Worker returns the subprocess that Start runs.
func Worker() reexec.Worker {
	return reexec.NewWorker(name, func(_ context.Context, delay time.Duration, c *reexec.Child) error {
		addr, err := listen(delay)
		if err != nil {
			return err
		}
		return reexec.Serve(c, addr, func(any) (any, error) { return nil, errors.ErrUnsupported })
	})
}

// Server is a running server and the connections to it.
type Server struct {
	process *reexec.Process
	client  *redis.Client
}

// Start starts a Server on cpus. It returns nil, nil on systems other than Linux.
func Start(ctx context.Context, cpus []int, delay time.Duration) (*Server, error) {
	if env.RequireLinux("the delay server") != nil {
		return nil, nil
	}
	var addr string
	process, err := reexec.Start(ctx, reexec.Options{Worker: name, Config: delay, CPUs: cpus}, &addr)
	if err != nil {
		return nil, err
	}
	client, err := redis.Open(ctx, redis.Config{Redis: env.Redis{Primary: addr}, PoolSize: connections})
	if err != nil {
		_ = process.Close()
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s := &Server{process, client}
	if err := client.Fill(ctx); err != nil {
		s.Close()
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return s, nil
}

// Locker returns a locker that sends PING to the server.
func (s *Server) Locker() lock.Locker { return redis.NewPing(s.client) }

// Close shuts the server down.
func (s *Server) Close() {
	_ = s.client.Close()
	_ = s.process.Close()
}
