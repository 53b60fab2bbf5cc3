package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockcost/env/database"
	"lockcost/workloads/pool"
)

// WithOtherClients says that others need connections to the ledger too. Fill then gives up within two seconds at the
// limit of a proxy, which makes their logins wait as well as ours. It also fails if the pool would take the
// proxy's last connections, or if the proxy leads any of them to a server that is read-only.
func WithOtherClients() Option { return func(d *DB) { d.otherClients = true } }

// leftFree is how many further connections a proxy must have beside a pool. They fit into the part of an env.Budget
// that is not for pools.
const leftFree = 2

// CheckRoom returns a pool.ErrLimit within two seconds if a proxy has too few connections even for CreateTables, which
// would otherwise hold the last one while it waits for another.
func CheckRoom(ctx context.Context, dsn string) error {
	s, err := newSchema(dsn, "unused_")
	if err != nil {
		return err
	}
	s.dialect.warmUp = "" // there are no tables yet
	d, err := open(ctx, s, "SELECT 1", 1, WithOtherClients())
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Fill(ctx)
}

var errLoginsWait = errors.New("it answers on those, and lets further ones wait")

// Fill opens all connections, so that no operation waits for a handshake or, in
// PostgreSQL, for a new backend to read the system catalogs. After an error, close the DB.
func (d *DB) Fill(ctx context.Context) error {
	filling, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	var watch sync.Once
	size, inspect := d.sem.Size(), d.otherClients && !d.filled
	if inspect {
		defer d.pool.SetMaxOpenConns(size)
		size, d.filled = size+leftFree, true
		d.pool.SetMaxOpenConns(size)
	}
	server := pool.Server{Name: "the ledger", Owned: !d.otherClients}
	err := pool.Fill(ctx, server, size, func(attempt context.Context) (func(), error) {
		attempt, cancel := context.WithCancel(attempt)
		defer cancel()
		defer context.AfterFunc(filling, cancel)()
		conn, err := d.warmConn(attempt, inspect)
		switch {
		case database.Classify(err) == database.MissingTable:
			giveUp(errStaleRead)
		case errors.Is(err, database.ErrReadOnly):
			giveUp(d.address.Explain(err))
		}
		if err != nil {
			return nil, cmp.Or(context.Cause(filling), d.address.Explain(err))
		}
		if d.otherClients {
			watch.Do(func() { go d.watchLogins(ctx, conn, giveUp) })
		}
		return func() { _ = conn.Close() }, nil
	})
	if cause := context.Cause(filling); errors.Is(cause, errStaleRead) || errors.Is(cause, database.ErrReadOnly) {
		return cause // the other connections have led to another server, so this is no limit
	}
	return err
}

// warmConn checks out a connection, and loads the tables into its caches. With inspect, its server must be writable.
func (d *DB) warmConn(ctx context.Context, inspect bool) (*sql.Conn, error) {
	conn, err := d.pool.Conn(ctx)
	if err != nil {
		return nil, err
	}
	if inspect {
		err = d.checkWritable(ctx, conn)
	}
	for _, table := range d.tables.all() {
		if err == nil && d.dialect.warmUp != "" {
			_, err = conn.ExecContext(ctx, fmt.Sprintf(d.dialect.warmUp, table))
		}
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// watchLogins calls giveUp if the ledger keeps answering on conn while no other connection gets a step further. A
// timeout alone could not tell that from a server that is busy, distant or stalled. It returns once conn is closed.
//
// A step makes up only for the time that a login takes, because even a full proxy admits one whenever a client leaves.
func (d *DB) watchLogins(ctx context.Context, conn *sql.Conn, giveUp func(error)) {
	const (
		interval = 100 * time.Millisecond
		patience = 1300 * time.Millisecond // a lost SYN is sent again after a second
	)
	ticks := time.Tick(interval)
	for waited := time.Duration(0); waited < max(patience, 2*d.firstLogin); {
		before := d.RoundTrips()
		<-ticks
		if _, err := conn.ExecContext(ctx, "SELECT 1"); err != nil {
			return
		}
		if d.RoundTrips() > before+1 {
			waited = max(waited-2*d.firstLogin, 0)
		} else {
			waited += interval
		}
	}
	giveUp(errLoginsWait)
}
