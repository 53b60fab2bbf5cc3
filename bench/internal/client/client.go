// Package client implements the instrumented lock clients of fault experiments. A client
// acquires the lock of an order, runs the job, and records every step as a history.Op.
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

// Options configures a client.
type Options struct {
	Name          string
	Settings      workloads.Settings // includes the lock TTL
	GuaranteedTTL time.Duration      // see history.Op.TTLNS
	Timeout       time.Duration      // acquire timeout
	Clock         history.Clock
}

// Client is a lock client with its own connections. It is safe for concurrent use.
type Client struct {
	Options
	*workloads.Session

	mu     sync.Mutex
	held   map[int64]int64 // when each lock was granted, by order, until its release begins
	latest int64           // when the latest granted lock was requested
}

// Open connects a client to the servers.
func Open(ctx context.Context, path workloads.Path, stack *env.Stack, opts Options) (*Client, error) {
	session, err := path.Open(ctx, stack, opts.Settings)
	if err != nil {
		return nil, err
	}
	return &Client{Options: opts, Session: session, held: map[int64]int64{}}, nil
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
	return c.Acquire(ctx, order).Run(ctx, hold)
}

// Acquire tries once to acquire an order's lock.
func (c *Client) Acquire(ctx context.Context, order int64) *Job {
	j := &Job{client: c}
	invoked := c.now()
	j.Op = history.Op{Client: c.Name, Order: order, IntendedNS: invoked, TTLNS: int64(c.GuaranteedTTL)}
	actx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	lease, err := c.Locker.TryLock(actx, Key(c.Settings.Prefix, order), c.Settings.TTL)
	j.Op.Acquire = history.Step{InvokedNS: invoked, ReturnedNS: c.now(), Result: acquireResult(err)}
	if err != nil {
		return j
	}
	j.Op.Token = lease.Token()
	if library, ok := lease.(interface{ LeaseTime() time.Duration }); ok && library.LeaseTime() > 0 {
		j.Op.TTLNS = int64(library.LeaseTime()) // the library's own setting overrides the requested TTL
	}
	j.hold(ctx, lease)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held[order] = j.Op.Acquire.ReturnedNS
	c.latest = max(c.latest, invoked)
	return j
}

// AcquireAll acquires the locks of n orders concurrently, so that none expires before the
// client has them all.
func (c *Client) AcquireAll(ctx context.Context, first, n int64) []*Job {
	jobs := make([]*Job, n)
	var wg sync.WaitGroup
	for i := range jobs {
		wg.Go(func() { jobs[i] = c.Acquire(ctx, first+int64(i)) })
	}
	wg.Wait()
	return jobs
}

func acquireResult(err error) string {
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

const orderPrefix = "order:"

// Key returns the key of an order's lock.
func Key(prefix string, order int64) string {
	return prefix + orderPrefix + strconv.FormatInt(order, 10)
}

// KeyPattern returns a pattern for the keys of all orders' locks.
func KeyPattern(prefix string) string { return prefix + orderPrefix + "*" }

// ParseOrder finds the order in a lock's name, which contains its key.
func ParseOrder(name string) (order int64, ok bool) {
	_, rest, _ := strings.Cut(name, orderPrefix)
	if end := strings.IndexFunc(rest, func(r rune) bool { return r < '0' || r > '9' }); end >= 0 {
		rest = rest[:end]
	}
	order, err := strconv.ParseInt(rest, 10, 64)
	return order, err == nil
}
