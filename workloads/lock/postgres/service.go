package postgres

import (
	"context"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// Service describes PostgreSQL's advisory locks as a lock service.
var Service = &lock.Service{
	ServerKind: Servers, Nodes: 1, Weight: 1. / 3,
	Path: "postgres-advisory", Summary: "a session-level advisory lock in PostgreSQL, with idle_session_timeout as a TTL",
	InMemory: true,
	Open: func(ctx context.Context, access env.Access, o lock.Options) (lock.Client, error) {
		return Open(ctx, access, o)
	},
	Write: func(ctx context.Context, access env.Access, addr, _ string) error {
		one := 0
		return queryRow(ctx, access, addr, "SELECT 1", &one)
	},
	Observe: func(access env.Access, addr, _ string) (lock.Observer, error) {
		return observer{access, addr}, nil
	},
}

type observer struct {
	access env.Access
	addr   string
}

func (observer) Close() {}

// Locks returns the application names of connections that have locks.
func (o observer) Locks(ctx context.Context) (names []string, err error) {
	const query = `SELECT coalesce(array_agg(application_name), '{}') FROM pg_stat_activity
		WHERE pid IN (SELECT pid FROM pg_locks WHERE locktype = 'advisory')`
	err = queryRow(ctx, o.access, o.addr, query, &names)
	return names, err
}
