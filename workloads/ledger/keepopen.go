package ledger

import "context"

// KeepOpen holds a shared metadata lock on each table until Drop or Close. It blocks DDL
// from other connections, and nothing else.
//
// MariaDB frees a table's metadata lock when its last user leaves, and other threads spin
// in MDL_map::find_or_insert until that is done. On a single CPU they starve the thread
// that they wait for, which stalls every job for up to 400 ms. A lock that is always in
// use, as on a busy server, is never freed.
func (t *Tables) KeepOpen(ctx context.Context) error {
	for _, table := range t.all() {
		if err := t.exec(ctx, "HANDLER "+table+" OPEN"); err != nil {
			return explain(t.cfg, err)
		}
	}
	return nil
}
