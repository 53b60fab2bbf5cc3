// Package traffic makes two clients compete for the same orders, and records their
// history. It knows nothing about faults. There are five patterns: a steady load with a
// fixed hold time (load.go), one that holds its locks through an outage (contest.go), that of
// a user's service (service.go), one holder whose orders the other client takes over
// (takeover.go), and the retries at the end of a trial (retry.go).
//
// A contest is all that happens to one order in a drill: one client holds its lock, and the other
// keeps asking for that lock until the lock service answers.
package traffic

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/workloads"
)

// Config describes the two clients and their orders.
type Config struct {
	Path      workloads.Path
	Stacks    [2]*env.Stack  // the servers, at the addresses that each client dials
	Providers [2]string      // the payment provider, at the address that each client dials
	Options   client.Options // for both clients; Open sets the names and providers
	// The orders are numbered from FirstOrder. Nobody else may use them.
	FirstOrder, Orders int64
}

// Traffic is the two clients of a trial. Call its methods from one goroutine.
type Traffic struct {
	Clients [2]*client.Client

	config     Config
	recorder   history.Recorder
	background sync.WaitGroup // jobs that may be blocked in the ledger
	paused     atomic.Bool    // see PauseLoad
}

// Open connects both clients.
func Open(ctx context.Context, c Config) (_ *Traffic, err error) {
	t := &Traffic{config: c}
	for i := range t.Clients {
		c.Options.Name, c.Options.Settings.Provider = env.Clients[i], c.Providers[i]
		if t.Clients[i], err = client.Open(ctx, c.Path, c.Stacks[i], c.Options); err != nil {
			return nil, errors.Join(err, t.Close())
		}
	}
	return t, nil
}

// SetClock replaces the clock that was given in Config.Options. Call it before the first operation.
func (t *Traffic) SetClock(clock history.Clock) {
	t.config.Options.Clock = clock
	for _, c := range t.Clients {
		c.Clock = clock
	}
}

// Orders returns the first order and the number of orders.
func (t *Traffic) Orders() (first, n int64) { return t.config.FirstOrder, t.config.Orders }

// Held returns the orders whose locks either client still holds and was granted no later than beforeNS.
func (t *Traffic) Held(beforeNS int64) []int64 {
	return slices.Concat(t.Clients[0].Held(beforeNS), t.Clients[1].Held(beforeNS))
}

// GrantedSince reports whether either client was granted a lock that it requested after the time ns.
func (t *Traffic) GrantedSince(ns int64) bool {
	return t.Clients[0].GrantedSince(ns) || t.Clients[1].GrantedSince(ns)
}

// Wait waits for the jobs that run in the background.
func (t *Traffic) Wait() { t.background.Wait() }

// History returns the operations that have ended.
func (t *Traffic) History() []history.Op { return t.recorder.Ops() }

// Err returns why a lock library's process has failed, if one has.
func (t *Traffic) Err() error { return errors.Join(t.Clients[0].Err(), t.Clients[1].Err()) }

// Close disconnects the clients.
func (t *Traffic) Close() (err error) {
	for _, c := range t.Clients {
		if c != nil {
			err = errors.Join(err, c.Close())
		}
	}
	return err
}
