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

const exactName = "exact-delay server"

// Part returns the exact-delay server. This process runs on the servers' CPUs
// and answers each request after an exact time. It has a port for each delay.
// It also records how late its answers really were, so that it can be checked
// too.
func Part() reexec.Part {
	return reexec.Part{Name: exactName, Run: func(_ context.Context, c *reexec.Child) error {
		var delays []time.Duration
		if err := c.Config(&delays); err != nil {
			return err
		}
		server, err := listenExact(delays)
		if err != nil {
			return err
		}
		go server.serve()
		if err := c.Ready(server.addrs()); err != nil {
			return err
		}
		return c.Serve(func(json.RawMessage) (any, error) { return server.late(), nil })
	}}
}

// Exact is such a process, and the driver's connections to it. It shows whether
// the driver measures a known time correctly. A nil Exact can be closed.
type Exact struct {
	process *reexec.Process
	clients []*redis.Client // by delay
	log     []exactLate     // by delay; known once the process has stopped
}

// exactLate says how late the answers were at one delay, in nanoseconds.
type exactLate struct{ P50NS, P90NS int64 }

// StartExact starts an Exact on these CPUs. It returns nil on systems that do
// not support it. The caller must close it.
func StartExact(ctx context.Context, cpus []int, delays []time.Duration) (_ *Exact, err error) {
	if !exactOffered {
		return nil, nil
	}
	s := &Exact{}
	var addrs []string
	// It has priority over ordinary threads, because another server's work
	// would delay its answers.
	s.process, err = reexec.Start(ctx, reexec.Options{
		Part: exactName, Config: delays, CPUs: cpus, Policy: placement.Preferred,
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
			return nil, fmt.Errorf("%s: %w", exactName, err)
		}
		s.clients = append(s.clients, client)
		if err := client.Fill(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", exactName, err)
		}
	}
	return s, nil
}

// Locker returns a locker that sends a PING to the server instead of taking a
// lock. It is answered after the delay with this index.
func (s *Exact) Locker(delay int) lock.Locker { return redis.NewPing(s.clients[delay]) }

// stop asks the process how late its answers were, and ends it.
func (s *Exact) stop(ctx context.Context) error {
	if s == nil {
		return nil
	}
	defer s.Close()
	return s.process.Call(ctx, nil, &s.log)
}

// Close ends the server.
func (s *Exact) Close() {
	if s == nil {
		return
	}
	for _, c := range s.clients {
		_ = c.Close()
	}
	_ = s.process.Close()
}
