// Package usage reads the cumulative resource counters of a stack's servers: CPU time,
// bytes, commands and fsyncs. Usage over a period is the difference between two readings.
// The counters come from the servers' own statistics and from the kernel.
package usage

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// rdbSaves counts RDB snapshots. It is internal and not in env.Counters.
const rdbSaves env.Counter = "saves"

// since returns the difference between two readings.
func since(before, r env.Reading) env.Reading {
	used := env.NewReading()
	for _, c := range env.Counters {
		cur, hasCur := r.Values[c]
		prev, hasPrev := before.Values[c]
		switch {
		case !hasCur && r.Unknown[c] != "":
			used.Unknown[c] = r.Unknown[c]
		case hasCur && !hasPrev:
			used.Unknown[c] = cmp.Or(before.Unknown[c], "missing from the previous reading")
		case c == env.Fsyncs && hasCur && r.Values[rdbSaves] != before.Values[rdbSaves]:
			used.Unknown[c] = "Redis wrote a snapshot and does not count its fsyncs"
		case hasCur && cur < prev:
			used.Unknown[c] = "the server restarted"
		case hasCur:
			used.Values[c] = cur - prev
		}
	}
	return used
}

// Usage maps node names to readings.
type Usage map[string]env.Reading

// Since returns what was used between before and u.
func (u Usage) Since(before Usage) Usage {
	used := Usage{}
	for name, reading := range u {
		if prev, ok := before[name]; ok {
			used[name] = since(prev, reading)
		}
	}
	return used
}

// Meter reads the servers of a stack. It keeps its connections open. It is not
// safe for concurrent use.
type Meter struct {
	nodes   []env.Node
	readers []reader
	conns   []io.Closer
}

// A reader reads the counters of one server.
type reader func(ctx context.Context) (env.Reading, error)

// NewMeter returns a meter for the stack's servers. It does not connect yet.
func NewMeter(s *env.Stack) *Meter {
	m := &Meter{nodes: s.Nodes}
	for _, n := range s.Nodes {
		var r reader
		switch n.Kind {
		case env.KindRedis:
			c := s.Redis.Client(n.Addr)
			m.conns = append(m.conns, c)
			r = redisReader{client: c, storesData: true, noInfo: !s.Redis.Supports(env.CmdInfo)}.read
		case env.KindSentinel:
			c := redis.NewClient(s.Redis.SentinelOptions(n.Addr))
			m.conns = append(m.conns, c)
			r = redisReader{client: c}.read
		case env.KindLedger:
			db, err := env.OpenLedger(s.Ledger)
			if err != nil {
				r = func(context.Context) (env.Reading, error) { return env.Reading{}, err }
				break
			}
			m.conns = append(m.conns, db)
			r = (&ledgerReader{db: db, owned: s.Owned}).read
		default:
			access := s.Services[string(n.Kind)]
			r = func(ctx context.Context) (env.Reading, error) { return n.Service.Usage(ctx, access, n.Addr) }
		}
		m.readers = append(m.readers, r)
	}
	return m
}

// Read reads all servers concurrently. For a server that does not respond, only the CPU
// time from the kernel may be known.
func (m *Meter) Read(ctx context.Context) Usage {
	readings := make([]env.Reading, len(m.nodes))
	var wg sync.WaitGroup
	for i, n := range m.nodes {
		wg.Go(func() {
			r, err := m.readers[i](ctx)
			if err != nil {
				r = env.NewReading()
				for _, c := range env.Counters {
					r.Unknown[c] = "no response: " + err.Error()
				}
			}
			if used, ok := cpuTime(n); ok {
				r.Values[env.CPU] = float64(used)
				delete(r.Unknown, env.CPU)
			}
			readings[i] = r
		})
	}
	wg.Wait()
	u := Usage{}
	for i, n := range m.nodes {
		u[n.Name] = readings[i]
	}
	return u
}

// Close closes the connections. It is a no-op on a nil Meter.
func (m *Meter) Close() error {
	if m == nil {
		return nil
	}
	var errs []error
	for _, c := range m.conns {
		errs = append(errs, c.Close())
	}
	return errors.Join(errs...)
}
