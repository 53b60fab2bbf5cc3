package fault

import (
	"context"
	"crypto/rand"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

const (
	entryBytes   = 1 << 10
	batchEntries = 100
	// headroomBytes leaves room for cache entries after the replication backlog
	// has grown to its default size of 1 MiB.
	headroomBytes = 2 << 20
)

// Fill writes about this many bytes of new cache entries with a TTL of an hour, as
// another application on the same Redis would.
func Fill(ctx context.Context, c *redis.Client, prefix string, bytes int64) error {
	value := make([]byte, entryBytes)
	for ; bytes > 0; bytes -= batchEntries * entryBytes {
		pipe := c.Pipeline()
		for range batchEntries {
			pipe.Set(ctx, prefix+"cache:"+rand.Text(), value, time.Hour)
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return fmt.Errorf("filling %s: %w", c.Options().Addr, err)
		}
	}
	return nil
}

// LimitMemory sets maxmemory a little above the current usage, with the policy
// volatile-lru. That is the default of ElastiCache, and it may evict any key with
// a TTL. The default of Redis itself, noeviction, refuses writes instead.
func LimitMemory(ctx context.Context, c *redis.Client) error {
	info, err := c.Info(ctx, "memory").Result()
	if err != nil {
		return err
	}
	used, err := strconv.ParseInt(env.ParseInfo(info)["used_memory"], 10, 64)
	if err != nil {
		return fmt.Errorf("used_memory: %w", err)
	}
	if err := c.ConfigSet(ctx, "maxmemory-policy", "volatile-lru").Err(); err != nil {
		return err
	}
	return c.ConfigSet(ctx, "maxmemory", strconv.FormatInt(used+headroomBytes, 10)).Err()
}

// UnlimitMemory removes the limit of LimitMemory.
func UnlimitMemory(ctx context.Context, c *redis.Client) error {
	return c.ConfigSet(ctx, "maxmemory", "0").Err()
}
