package redis

import (
	"fmt"

	"lockcost/workloads/lock"
)

// NewWaitAOF returns a locker that sends SET and WAITAOF on one connection. It grants the
// lock once the primary and o.Replicas replicas have fsynced it to their append-only
// files. It requires Redis 7.2 or later and appendonly yes, which Check verifies on the
// primary (https://redis.io/docs/latest/commands/waitaof/).
//
// WAITAOF does not trigger an fsync, so its latency depends on appendfsync:
//
//   - always: the primary has synced before it answers SET, so its own disk
//     costs one fdatasync. A replica's disk costs a second if there is only one
//     client. The replica replies to REPLCONF GETACK before it has synced the
//     write that came with it. It reports the sync only when it is asked again,
//     by the next client's WAITAOF, or by itself once a second. A single client
//     took 1.0 s for a lock on Redis 8 and Valkey 8, while eight clients took
//     1.02 s for ten locks each.
//   - everysec, the default: waits for the next sync, up to two seconds. A
//     single client that locks again and again took 1.0 to 1.2 s each time,
//     because it always comes just after a sync. Valkey 8.1.1 counted its own
//     disk at once and called fdatasync only up to a second later (seen with
//     strace); Redis 8.0.2 did not. With such a server the lock is granted too
//     early, whatever the client does.
//   - no: never, within any timeout that we tried.
//
// As with WAIT, the server waits even if another holder has the lock, the
// client's ReadTimeout must be longer than the timeout, and a failover to a
// replica that had not acknowledged loses the lock.
func NewWaitAOF(client *Client, o WaitOptions) (*Locker, error) {
	if err := o.validate(client); err != nil {
		return nil, fmt.Errorf("waitaof: %w", err)
	}
	return &Locker{client: client, wait: &waitCommand{
		args:     []any{"waitaof", 1, o.Replicas, o.Timeout.Milliseconds()},
		separate: o.RoundTrips == 2,
		check: func(reply any) error {
			var synced [2]int64 // the primary, and the replicas
			list, _ := reply.([]any)
			for i := range min(len(list), len(synced)) {
				synced[i], _ = list[i].(int64)
			}
			if synced[0] < 1 || synced[1] < int64(o.Replicas) {
				return fmt.Errorf("%w: on disk at %d of 1 primaries and %d of %d replicas within %v",
					lock.ErrUnreplicated, synced[0], synced[1], o.Replicas, o.Timeout)
			}
			return nil
		},
	}}, nil
}
