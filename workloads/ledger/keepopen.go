package ledger

import "context"

// KeepOpen holds a shared metadata lock on each table until Drop or Close. It blocks DDL
// from other connections, and nothing else. It is a no-op for PostgreSQL.
//
// MariaDB frees a table's metadata lock when its last user leaves, and other threads spin
// in MDL_map::find_or_insert until that is done. On a single CPU they starve the thread
// that they wait for, which stalls every job for up to 400 ms. A lock that is always in
// use, as on a busy server, is never freed.
func (t *Tables) KeepOpen(ctx context.Context) error {
	return t.address.Explain(execEach(ctx, t.pool, t.dialect.keepOpen, t.tables.all()))
}
