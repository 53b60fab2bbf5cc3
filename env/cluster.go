package env

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net"

	"github.com/redis/go-redis/v9"
)

// CheckClusterState returns an error unless a node reports cluster_state:ok.
func CheckClusterState(ctx context.Context, c *redis.Client) error {
	info, err := c.ClusterInfo(ctx).Result()
	return cmp.Or(err, CheckFields(ParseInfo(info), map[string]string{"cluster_state": "ok"}))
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
	host, port, _ := net.SplitHostPort(to)
	for i, half := range [][]string{keys[:len(keys)/2], keys[len(keys)/2:]} {
		if i == 1 {
			halfway()
		}
		for _, key := range half {
			if err := source.Migrate(ctx, host, port, key, 0, adminTimeout).Err(); err != nil {
				return err
			}
		}
	}
	if err := setSlot(target, "NODE", target); err != nil {
		return err
	}
	return setSlot(source, "NODE", target)
}
