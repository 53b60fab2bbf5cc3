package env

import (
	"context"
	"fmt"
	"math"
	"net"

	"github.com/redis/go-redis/v9"
)

// CheckClusterState returns an error unless a node reports cluster_state:ok.
func CheckClusterState(ctx context.Context, c *redis.Client) error {
	info, err := c.ClusterInfo(ctx).Result()
	if state := ParseInfo(info)["cluster_state"]; err == nil && state != "ok" {
		return fmt.Errorf("cluster_state is %q, want ok", state)
	}
	return err
}

// MigrateSlot moves a hash slot between the primaries at two addresses, as redis-cli
// --cluster reshard does. It calls halfway when half of the keys have
// moved, so the source answers ASK for those and for new ones. The servers must not
// require a password.
func MigrateSlot(ctx context.Context, r Redis, slot int, from, to string, halfway func()) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("migrating slot %d from %s to %s: %w", slot, from, to, err)
		}
	}()
	source := redis.NewClient(r.Options(from))
	defer source.Close()
	target := redis.NewClient(r.Options(to))
	defer target.Close()
	setSlot := func(on *redis.Client, state string, node *redis.Client) error {
		id, err := node.ClusterMyID(ctx).Result()
		if err != nil {
			return err
		}
		return on.Do(ctx, "CLUSTER", "SETSLOT", slot, state, id).Err()
	}
	if err := setSlot(target, "IMPORTING", source); err != nil {
		return err
	}
	if err := setSlot(source, "MIGRATING", target); err != nil {
		return err
	}
	// From now on the source creates no keys in the slot.
	keys, err := source.ClusterGetKeysInSlot(ctx, slot, math.MaxInt32).Result()
	if err != nil {
		return err
	}
	if err := migrateKeys(ctx, source, to, keys[:len(keys)/2]); err != nil {
		return err
	}
	halfway()
	if err := migrateKeys(ctx, source, to, keys[len(keys)/2:]); err != nil {
		return err
	}
	if err := setSlot(target, "NODE", target); err != nil {
		return err
	}
	return setSlot(source, "NODE", target)
}

func migrateKeys(ctx context.Context, source *redis.Client, to string, keys []string) error {
	for _, key := range keys {
		host, port, _ := net.SplitHostPort(to)
		if err := source.Migrate(ctx, host, port, key, 0, adminTimeout).Err(); err != nil {
			return err
		}
	}
	return nil
}
