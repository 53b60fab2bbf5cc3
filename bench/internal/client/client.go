// Package client has the clients that a trial watches. Each of them asks for the
// locks of orders, and does a job while it holds one. It keeps a record of what
// it did and was told: see history.Op.
package client

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockcost/bench/internal/history"
	"lockcost/env"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Terms say how a client asks for locks.
type Terms struct {
	Name     string             // of the client
	Settings workloads.Settings // of its path; the locks have its TTL
	Promised time.Duration      // see history.Op.TTLNS
	Timeout  time.Duration      // of an acquisition
	Clock    history.Clock
}

// Client has its own connections and identity. Many goroutines may use it.
type Client struct {
	Terms
	*workloads.Session

	mu     sync.Mutex
	held   map[int64]int64 // when each lock was granted, by order, until its release begins
	latest int64           // when the latest granted lock was requested
}

// Open connects a client to the servers.
func Open(ctx context.Context, path workloads.Path, stack *env.Stack, terms Terms) (*Client, error) {
	session, err := path.Open(ctx, stack, terms.Settings)
	if err != nil {
		return nil, err
	}
	return &Client{Terms: terms, Session: session, held: map[int64]int64{}}, nil
}

// Held returns the orders whose lock was granted before a time and is still
// held.
func (c *Client) Held(before int64) (orders []int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for order, at := range c.held {
		if at <= before {
			orders = append(orders, order)
		}
	}
	return orders
}

// GrantedSince reports whether a lock that was requested after a time was granted.
func (c *Client) GrantedSince(ns int64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.latest > ns
}

func (c *Client) now() int64 { return c.Clock.Now() }

// Do requests an order's lock and runs the job: see Job.Run.
func (c *Client) Do(ctx context.Context, order int64, hold func()) history.Op {
	return c.Take(ctx, order).Run(ctx, hold)
}

// Take asks for an order's lock.
func (c *Client) Take(ctx context.Context, order int64) *Job {
	j := &Job{client: c}
	asked := c.now()
	j.Op = history.Op{Client: c.Name, Order: order, DueNS: asked, TTLNS: int64(c.Promised)}
	actx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	lease, err := c.Locker.TryLock(actx, Key(c.Settings.Prefix, order), c.Settings.TTL)
	j.Op.Acquire = history.Step{InvokedNS: asked, ReturnedNS: c.now(), Result: answer(err)}
	if err != nil {
		return j
	}
	j.Op.Token = lease.Token()
	if own, ok := lease.(interface{ Lasts() time.Duration }); ok && own.Lasts() > 0 {
		j.Op.TTLNS = int64(own.Lasts()) // as the library is set, whatever was asked for
	}
	j.hold(ctx, lease)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held[order] = j.Op.Acquire.ReturnedNS
	c.latest = max(c.latest, asked)
	return j
}

// TakeAll asks for the locks of n orders all at once, so that none expires
// before the client has them all.
func (c *Client) TakeAll(ctx context.Context, first, n int64) []*Job {
	jobs := make([]*Job, n)
	var taking sync.WaitGroup
	for i := range jobs {
		taking.Go(func() { jobs[i] = c.Take(ctx, first+int64(i)) })
	}
	taking.Wait()
	return jobs
}

func answer(err error) string {
	switch {
	case err == nil:
		return history.Granted
	case errors.Is(err, lock.ErrHeld):
		return history.Held
	case errors.Is(err, lock.ErrUnreplicated):
		return history.Unreplicated
	}
	return lock.Kind(err)
}

const keyOf = "order:"

// Key returns the key of an order's lock.
func Key(prefix string, order int64) string { return prefix + keyOf + strconv.FormatInt(order, 10) }

// Keys returns a pattern for the keys of all orders' locks.
func Keys(prefix string) string { return prefix + keyOf + "*" }

// OrderIn finds the order in a lock's name, which contains its key.
func OrderIn(name string) (order int64, ok bool) {
	_, rest, _ := strings.Cut(name, keyOf)
	if end := strings.IndexFunc(rest, func(r rune) bool { return r < '0' || r > '9' }); end >= 0 {
		rest = rest[:end]
	}
	order, err := strconv.ParseInt(rest, 10, 64)
	return order, err == nil
}
