package env

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

	"lockcost/env/poll"
)

// aofTimeout bounds the initial AOF rewrite.
const aofTimeout = 30 * time.Second

// AppendFsync enables the AOF with appendfsync always on all primaries and replicas, or,
// if always is false, restores the durability that the stack started with. It returns once
// the initial rewrite is complete. The setting survives a restart. Redlock nodes are not
// affected.
//
// It fails for external servers and for a stack without Redis.
func AppendFsync(ctx context.Context, s *Stack, always bool) error {
	switch {
	case !s.Owned:
		return errors.New("lockcost does not reconfigure external servers: set appendonly and appendfsync yourself")
	case s.Redis.Primary == "":
		return errors.New("cannot configure the AOF: the stack has no Redis primary")
	}
	ctx, cancel := context.WithTimeoutCause(ctx, aofTimeout, fmt.Errorf("timed out after %v", aofTimeout))
	defer cancel()
	g, ctx := errgroup.WithContext(ctx)
	for _, addr := range s.Redis.Addrs() {
		g.Go(func() error {
			c := s.Redis.Client(addr)
			defer c.Close()
			if err := setAOF(ctx, c, always || s.Durability == Strict); err != nil {
				return fmt.Errorf("%s: configuring the AOF: %w", s.NodeAt(addr).Name, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// setAOF turns the synced AOF on or off, and waits until it is fully written or disabled.
func setAOF(ctx context.Context, c *redis.Client, on bool) error {
	enabled, fsync := "no", "everysec" // the defaults
	want := map[string]string{"aof_enabled": "0"}
	if on {
		enabled, fsync = "yes", "always"
		want = map[string]string{
			"aof_enabled": "1", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0",
			"aof_last_bgrewrite_status": "ok", "aof_last_write_status": "ok",
		}
	}
	// Change only what differs, because CONFIG REWRITE waits for the disk.
	current, err := c.ConfigGet(ctx, "append*").Result()
	if err == nil && (current["appendonly"] != enabled || current["appendfsync"] != fsync) {
		// Set appendfsync first, so that even the first write is synced.
		err = cmp.Or(c.ConfigSet(ctx, "appendfsync", fsync).Err(), c.ConfigSet(ctx, "appendonly", enabled).Err(),
			c.ConfigRewrite(ctx).Err())
	}
	if err != nil {
		return err
	}
	return poll.Until(ctx, poll.NoTimeout, func() error {
		info, err := ReadInfo(ctx, c, "persistence")
		return cmp.Or(err, CheckFields(info, want))
	})
}

// SyncLedger turns the fsync on commit on or off, also for open connections. It fails for
// a ledger that lockcost did not start.
func SyncLedger(ctx context.Context, s *Stack, sync bool) error {
	if !s.Owned {
		return errors.New("lockcost does not reconfigure an external ledger")
	}
	admin, settings, err := ledgerSettings(ctx, s.Ledger)
	if err != nil {
		return err
	}
	statement, threads := admin.noSync, 1
	if sync {
		statement, threads = admin.sync, groupCommitThreads
	}
	if settings["thread_handling"] == "pool-of-threads" {
		statement += fmt.Sprintf(", GLOBAL thread_pool_size=%d", threads)
	}
	commit, postgres := settings["synchronous_commit"]
	if !postgres {
		return ExecLedger(ctx, s.Ledger, statement)
	}
	if sync == (commit != "off") { // ALTER SYSTEM waits for the disk
		return nil
	}
	if err := ExecLedger(ctx, s.Ledger, statement, reloadConfig); err != nil {
		return err
	}
	return awaitLedger(ctx, s.Ledger, "SELECT current_setting('synchronous_commit') <> '"+commit+"'",
		errors.New("the ledger has not reloaded its settings"))
}

// groupCommitThreads is the size of MariaDB's thread pool while it syncs commits. On one CPU, MariaDB otherwise
// runs one statement at a time, so each commit would wait for the fsyncs of all commits before it.
const groupCommitThreads = 32
