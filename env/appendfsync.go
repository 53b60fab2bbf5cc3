package env

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"
)

const (
	// aofTimeout bounds the initial AOF rewrite.
	aofTimeout      = 30 * time.Second
	aofPollInterval = 10 * time.Millisecond
)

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
	want := aofConfig{"no", "everysec"} // the defaults
	if always || s.Durability == Strict {
		want = aofConfig{"yes", "always"}
	}
	g, ctx := errgroup.WithContext(ctx)
	for _, addr := range s.Redis.Addrs() {
		g.Go(func() error {
			if err := want.apply(ctx, s.Redis, addr); err != nil {
				return fmt.Errorf("%s: setting appendonly %s, appendfsync %s: %w",
					s.NodeAt(addr).Name, want.enabled, want.fsync, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// aofConfig holds the values of appendonly and appendfsync.
type aofConfig struct{ enabled, fsync string }

func (a aofConfig) apply(ctx context.Context, r Redis, addr string) error {
	c := redis.NewClient(r.Options(addr))
	defer c.Close()
	if err := a.set(ctx, c); err != nil {
		return err
	}
	for {
		last := a.checkApplied(ctx, c)
		if last == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), last)
		case <-time.After(aofPollInterval):
		}
	}
}

// set changes the settings if they differ. It leaves a server alone otherwise, because CONFIG
// REWRITE waits for the disk.
func (a aofConfig) set(ctx context.Context, c *redis.Client) error {
	current, err := c.ConfigGet(ctx, "append*").Result()
	if err != nil || a == (aofConfig{current["appendonly"], current["appendfsync"]}) {
		return err
	}
	// Set appendfsync first, so that even the first write is synced.
	if err := c.ConfigSet(ctx, "appendfsync", a.fsync).Err(); err != nil {
		return err
	}
	if err := c.ConfigSet(ctx, "appendonly", a.enabled).Err(); err != nil {
		return err
	}
	return c.ConfigRewrite(ctx).Err()
}

// checkApplied returns nil once the AOF is fully written, or disabled.
func (a aofConfig) checkApplied(ctx context.Context, c *redis.Client) error {
	text, err := c.Info(ctx, "persistence").Result()
	if err != nil {
		return err
	}
	want := map[string]string{"aof_enabled": "0"}
	if a.enabled == "yes" {
		want = map[string]string{
			"aof_enabled": "1", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0",
			"aof_last_bgrewrite_status": "ok", "aof_last_write_status": "ok",
		}
	}
	info := ParseInfo(text)
	for name, value := range want {
		if info[name] != value {
			return fmt.Errorf("%s is %q, want %q", name, info[name], value)
		}
	}
	return nil
}
