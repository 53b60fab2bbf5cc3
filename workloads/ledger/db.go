package ledger

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"lockcost/workloads/pool"
)

// DB is a fixed-size connection pool to the ledger. Each Read or Charge uses one
// connection, and time spent waiting for it is added to the context's pool.Trace. DB is
// safe for concurrent use.
type DB struct {
	pool   *sql.DB
	sem    *pool.Semaphore
	cfg    *mysql.Config
	tables tableNames

	rtt      time.Duration
	requests atomic.Int64
}

// Option changes how Open connects.
type Option func(*DB)

// WithRTT adds rtt to every round trip to the ledger.
func WithRTT(rtt time.Duration) Option { return func(d *DB) { d.rtt = rtt } }

// Open returns a pool of at most size connections, for the tables that CreateTables
// created under prefix. It verifies the credentials, the tables and the server's
// connection limit.
func Open(ctx context.Context, dsn, prefix string, size int, options ...Option) (*DB, error) {
	cfg, err := Config(dsn)
	if err != nil {
		return nil, err
	}
	return open(ctx, cfg, prefix, size, options...)
}

func open(ctx context.Context, cfg *mysql.Config, prefix string, size int, options ...Option) (*DB, error) {
	if size < 1 {
		return nil, fmt.Errorf("ledger: a session needs at least 1 connection, not %d", size)
	}
	tables, err := newTableNames(prefix)
	if err != nil {
		return nil, err
	}
	d := &DB{sem: pool.NewSemaphore(size), cfg: cfg.Clone(), tables: tables}
	for _, option := range options {
		option(d)
	}
	if d.cfg.DialFunc == nil {
		d.cfg.DialFunc = d.dial
	}
	if d.pool, err = newPool(d.cfg, size); err != nil {
		return nil, err
	}
	if err := d.check(ctx, size); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

// newPool returns a pool that keeps its connections open, so that none is
// opened or closed during a measurement.
func newPool(cfg *mysql.Config, size int) (*sql.DB, error) {
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, badDSN(err)
	}
	p := sql.OpenDB(connector)
	p.SetMaxOpenConns(size)
	p.SetMaxIdleConns(size)
	return p, nil
}

// check checks that the tables exist and that the ledger allows enough
// connections.
func (d *DB) check(ctx context.Context, size int) error {
	_, err := d.pool.ExecContext(ctx, "SELECT 1 FROM "+strings.Join(d.tables.all(), ", ")+" LIMIT 0")
	if err != nil {
		return explain(d.cfg, err)
	}
	var all, user int // user is 0 if there is no limit for each user
	row := d.pool.QueryRowContext(ctx, "SELECT @@global.max_connections, @@session.max_user_connections")
	if err := row.Scan(&all, &user); err != nil {
		return explain(d.cfg, err)
	}
	const want = "%d connections for the session and 1 for its tables are wanted: raise it to %d or more, " +
		"or use fewer workers"
	if size+1 > all {
		return fmt.Errorf("ledger at %s: max_connections is %d, and "+want, d.cfg.Addr, all, size, size+1)
	}
	if user > 0 && size+1 > user {
		return fmt.Errorf("ledger at %s: max_user_connections of user %q is %d, and "+want, d.cfg.Addr, d.cfg.User, user,
			size, size+1)
	}
	return nil
}

// Fill opens all connections, so that no operation waits for a handshake.
func (d *DB) Fill(ctx context.Context) error {
	err := pool.Fill(ctx, d.sem.Size(), func(ctx context.Context) (func(), error) {
		conn, err := d.pool.Conn(ctx)
		if err != nil {
			return nil, err
		}
		return func() { conn.Close() }, nil
	})
	if err != nil {
		return fmt.Errorf("opening %d connections: %w", d.sem.Size(), explain(d.cfg, err))
	}
	return nil
}

// Close closes all connections.
func (d *DB) Close() error { return d.pool.Close() }

// PoolWait returns the total time spent waiting for a connection.
func (d *DB) PoolWait() time.Duration { return d.sem.Waited() }

// PoolSize returns the number of connections.
func (d *DB) PoolSize() int { return d.sem.Size() }

// InUse returns how many connections are in use.
func (d *DB) InUse() int { return d.sem.InUse() }

// withSlot waits until a connection is free and runs f.
func (d *DB) withSlot(ctx context.Context, f func() error) error {
	if err := d.sem.Acquire(ctx); err != nil {
		return fmt.Errorf("%w: %w", errPoolTimeout, err)
	}
	defer d.sem.Release()
	return f()
}

// retryIdempotent runs f, which must be idempotent, and retries after a lost connection or
// a deadlock.
func (d *DB) retryIdempotent(ctx context.Context, f func(*sql.Conn) error) error {
	return d.withSlot(ctx, func() error {
		var r retries
		for {
			err := d.withConn(ctx, f)
			if err == nil || !r.allow(ctx, err) {
				return err
			}
		}
	})
}

// withConn runs f on one connection. A sql.Conn sends each statement once, while
// sql.DB silently retries, which could repeat an effect unnoticed. If f fails,
// the connection is closed, unless the server reported an error in the
// statement.
func (d *DB) withConn(ctx context.Context, f func(*sql.Conn) error) error {
	c, err := d.pool.Conn(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	err = f(c)
	if err != nil && (number(err) == 0 || isConnLost(err)) && !isRejection(err) {
		discard(c)
	}
	return err
}

// discard closes the connection under c instead of returning it to the pool.
// The server then rolls back its transaction.
func discard(c *sql.Conn) {
	// Returning ErrBadConn makes database/sql close the connection. Raw returns
	// the same error.
	_ = c.Raw(func(any) error { return driver.ErrBadConn })
}

// retries counts the retries of one Read or Charge.
type retries struct{ lost, deadlocks int }

// Retry limits. A second lost connection in one operation suggests that the server is
// down.
const (
	maxReconnects = 1
	maxDeadlocks  = 5
)

// allow reports whether to retry after err.
func (r *retries) allow(ctx context.Context, err error) bool {
	switch {
	case ctx.Err() != nil:
		return false
	case isDeadlock(err):
		r.deadlocks++
		return r.deadlocks <= maxDeadlocks
	case isConnLost(err):
		r.lost++
		return r.lost <= maxReconnects
	}
	return false
}

// Mint returns a fencing token from the ledger's sequence, greater than all earlier ones.
// The sequence survives a restart. If a reply is lost, that token is skipped.
func (d *DB) Mint(ctx context.Context) (uint64, error) {
	var token int64
	err := d.retryIdempotent(ctx, func(c *sql.Conn) error {
		result, err := c.ExecContext(ctx, "INSERT INTO "+d.tables.tokens+" () VALUES ()")
		if err != nil {
			return err
		}
		token, err = result.LastInsertId()
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("minting a token: %w", err)
	}
	return uint64(token), nil
}

// newID returns a random ID that is unique across processes.
func newID() uint64 { return rand.Uint64() }
