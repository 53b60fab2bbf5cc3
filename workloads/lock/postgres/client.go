// Package postgres takes advisory locks in PostgreSQL. A lock belongs to the
// connection that took it, so each holder has its own connection.
package postgres

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/pool"
)

// statements are prepared on each connection. Advisory locks have no TTL, so
// idle_session_timeout emulates one. application_name exposes the first 63 bytes of the
// key in pg_stat_activity.
var statements = map[string]string{
	"try": `SELECT CASE WHEN pg_try_advisory_lock(hashtextextended($1, 0))
		THEN set_config('idle_session_timeout', $2, false) || set_config('application_name', $1, false) END`,
	"wait": `SELECT set_config('lock_timeout', $3, true), pg_advisory_lock(hashtextextended($1, 0)),
		set_config('idle_session_timeout', $2, false), set_config('application_name', $1, false)`,
	"unlock": `SELECT pg_advisory_unlock(hashtextextended($1, 0))
		AND set_config('idle_session_timeout', '0', false) = '0'`,
}

const (
	maxConnections = 128
	// resolveTimeout limits cleanup after an operation's deadline.
	resolveTimeout = time.Second
)

// Client is a connection pool for advisory locks.
type Client struct {
	pool  *pgxpool.Pool
	gate  *pool.Semaphore
	name  string
	owned bool   // see lock.Options
	count func() // called for each request
	lost  atomic.Int64
}

var (
	_ lock.Client = (*Client)(nil)
	_ lock.Queuer = (*Client)(nil)
)

// Open opens one connection for each worker, but at most 128.
func Open(ctx context.Context, access env.Access, o lock.Options) (*Client, error) {
	addr := access.Addrs[0]
	if err := checkSessions(ctx, access, addr); err != nil {
		return nil, err
	}
	config, err := pgxpool.ParseConfig(dsn(access, addr))
	if err != nil {
		return nil, err
	}
	limitConnections(config.ConnConfig, access)
	size := min(max(o.Workers, 1), maxConnections)
	config.MaxConns = int32(size)
	config.AfterConnect = func(ctx context.Context, c *pgx.Conn) error {
		for name, text := range statements {
			if _, err := c.Prepare(ctx, name, text); err != nil {
				return err
			}
		}
		return nil
	}
	p, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	c := &Client{pool: p, gate: pool.NewSemaphore(size), name: addr, owned: o.Owned, count: o.CountRequest}
	if err := pool.Fill(ctx, c.server(), size, c.open); err != nil {
		p.Close()
		return nil, classify(err)
	}
	return c, nil
}

// checkSessions verifies that each connection keeps a server session to itself. Behind a pooler in
// transaction mode, our locks and settings would pass to other clients, so this check must run before
// any lock is taken.
func checkSessions(ctx context.Context, access env.Access, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var conns [2]*pgx.Conn
	for i := range conns {
		conn, err := connect(ctx, access, addr)
		if err != nil {
			return fmt.Errorf("connecting to PostgreSQL at %s: %w", addr, classify(err))
		}
		defer conn.Close(ctx)
		conns[i] = conn
	}
	var pids [2]int
	for _, i := range []int{0, 0, 1, 1, 0, 1, 1, 0} { // in irregular order, since a pooler may rotate its sessions
		before := pids[i]
		if err := conns[i].QueryRow(ctx, "SELECT pg_backend_pid()").Scan(&pids[i]); err != nil {
			return fmt.Errorf("PostgreSQL at %s: %w", addr, classify(err))
		}
		if pids[0] == pids[1] || before != 0 && before != pids[i] {
			return lock.Unsupportedf("an advisory lock needs a session of its own, but %s shares them among clients, "+
				"as PgBouncer does in transaction mode: connect to PostgreSQL itself, or use pool_mode = session", addr)
		}
	}
	return nil
}

func (c *Client) open(ctx context.Context) (release func(), err error) {
	conn, err := c.pool.Acquire(ctx)
	if err != nil {
		return nil, err
	}
	return conn.Release, nil
}

// TryLock makes one round trip.
//
// If it fails, the connection is closed, and the server releases the lock if it
// had granted it.
func (c *Client) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	return c.acquire(ctx, key, func(conn *pgxpool.Conn) error {
		var set *string
		err := conn.QueryRow(ctx, "try", key, milliseconds(ttl)).Scan(&set)
		if err == nil && set == nil {
			return lock.ErrHeld
		}
		return err
	})
}

// Lock waits in the server's queue. It uses a connection while it waits.
func (c *Client) Lock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	return c.acquire(ctx, key, func(conn *pgxpool.Conn) error {
		wait := time.Duration(0) // no limit
		if deadline, ok := ctx.Deadline(); ok {
			wait = max(time.Until(deadline), time.Millisecond)
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), wait+resolveTimeout)
			defer cancel()
		}
		_, err := conn.Exec(ctx, "wait", key, milliseconds(ttl), milliseconds(wait))
		if pgErr := (*pgconn.PgError)(nil); errors.As(err, &pgErr) && pgErr.Code == lockNotAvailable {
			return lock.HeldUntil(context.DeadlineExceeded)
		}
		return err
	})
}

func milliseconds(d time.Duration) string { return strconv.FormatInt(d.Milliseconds(), 10) }

// acquire runs query on a free connection, which the lease then owns.
func (c *Client) acquire(ctx context.Context, key string, query func(*pgxpool.Conn) error) (lock.Lease, error) {
	if err := c.gate.Acquire(ctx); err != nil {
		return nil, err
	}
	conn, err := c.pool.Acquire(ctx)
	if err == nil {
		c.count()
		if err = query(conn); err == nil {
			return &lease{client: c, conn: conn, key: key}, nil
		}
		if !errors.Is(err, lock.ErrHeld) {
			_ = conn.Conn().Close(ctx) // an advisory lock survives a failed statement
		}
		conn.Release()
	}
	c.gate.Release()
	if errors.Is(err, lock.ErrHeld) {
		return nil, err
	}
	return nil, fmt.Errorf("locking %s on PostgreSQL at %s: %w", key, c.name, classify(err))
}

// lease is a lock with the connection that it belongs to.
type lease struct {
	lock.BareLease // nobody reads from the connection while the lock is held

	client *Client
	conn   *pgxpool.Conn
	key    string
}

// Unlock makes one round trip. It returns ErrLost if the server has closed the
// connection, because the lock ended with it.
func (l *lease) Unlock(ctx context.Context) error {
	defer l.client.gate.Release()
	defer l.conn.Release()
	if lock.Expired(ctx) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), resolveTimeout)
		defer cancel()
	}
	held := false
	l.client.count()
	err := l.conn.QueryRow(ctx, "unlock", l.key).Scan(&held)
	switch {
	case err == nil && held:
		return nil
	case err == nil:
		return lock.ErrLost
	case l.conn.Conn().IsClosed() && !lock.Expired(ctx):
		l.client.lost.Add(1)
		return fmt.Errorf("%w: %w", lock.ErrLost, err)
	}
	_ = l.conn.Conn().Close(ctx) // this releases the lock
	return fmt.Errorf("unlocking %s on PostgreSQL at %s: %w", l.key, l.client.name, classify(err))
}

// Error codes of PostgreSQL. Source: its documentation, appendix A.
const (
	lockNotAvailable = "55P03"
	undefinedObject  = "42704"
)

// classify wraps an error with its class.
func classify(err error) error {
	class := lock.Connection
	if reply := (*pgconn.PgError)(nil); errors.As(err, &reply) {
		class = lock.ErrorReply
	} else if pgconn.Timeout(err) || errors.Is(err, context.DeadlineExceeded) {
		class = lock.Timeout
	}
	return &lock.Error{Service: "postgres", Class: class, Err: err}
}

// Check requests the same lock on every connection, and fails if more than one gets it, which means that the
// address leads to several servers. It then takes and releases a lock in the normal way.
func (c *Client) Check(ctx context.Context) error {
	var grants atomic.Int64
	key := "lockcost check " + rand.Text()
	err := pool.Fill(ctx, c.server(), c.PoolSize(), func(attempt context.Context) (func(), error) {
		conn, err := c.pool.Acquire(attempt)
		if err != nil {
			return nil, err
		}
		granted := false
		_ = conn.QueryRow(attempt, "SELECT pg_try_advisory_lock(hashtext($1))", pgx.QueryExecModeExec, key).Scan(&granted)
		if granted {
			grants.Add(1)
		}
		return func() { _, _ = conn.Exec(ctx, "SELECT pg_advisory_unlock_all()"); conn.Release() }, nil
	})
	if n := grants.Load(); n > 1 {
		return fmt.Errorf("%w: %s leads to %d PostgreSQL servers, and each granted it", lock.ErrNotExclusive, c.name, n)
	}
	err = cmp.Or(err, lock.Probe(ctx, c, key))
	if pgErr := (*pgconn.PgError)(nil); errors.As(err, &pgErr) && pgErr.Code == undefinedObject {
		return fmt.Errorf("PostgreSQL at %s has no idle_session_timeout: version 14 or later is required: %w", c.name, err)
	}
	return err
}

// RemoveAll does nothing, because locks end with their connections.
func (c *Client) RemoveAll(context.Context) error { return nil }

// SessionsLost returns how many connections ended while they had a lock.
func (c *Client) SessionsLost() int64 { return c.lost.Load() }

// PoolSize returns the number of connections.
func (c *Client) PoolSize() int { return c.gate.Size() }

// PoolWait returns the total time that callers have waited for a connection.
func (c *Client) PoolWait() time.Duration { return c.gate.Waited() }

// Close closes the connections. It does not wait for those that have locks.
func (c *Client) Close() error {
	go c.pool.Close()
	return nil
}

func (c *Client) server() pool.Server {
	return pool.Server{Name: "PostgreSQL at " + c.name, Owned: c.owned}
}
