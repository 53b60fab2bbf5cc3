package redis

import (
	"errors"
	"fmt"
	"time"

	"lockcost/workloads/lock"
)

// WaitAOFOptions holds the arguments of WAITAOF. The zero value is invalid.
type WaitAOFOptions struct {
	Local    int           // 1 to wait for the primary's fsync, otherwise 0
	Replicas int           // number of replicas that must fsync
	Timeout  time.Duration // at least 1 ms
}

// NewWaitAOF returns a locker that pipelines SET and WAITAOF on one connection. WAITAOF
// counts the servers that have fsynced the connection's last write to their append-only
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
func NewWaitAOF(client *Client, o WaitAOFOptions) (*Locker, error) {
	switch {
	case o.Local != 0 && o.Local != 1:
		return nil, fmt.Errorf("waitaof: local is %d, must be 0 or 1", o.Local)
	case o.Replicas < 0:
		return nil, fmt.Errorf("waitaof: replicas is %d, must not be negative", o.Replicas)
	case o.Local == 0 && o.Replicas == 0:
		return nil, errors.New("waitaof: local and replicas must not both be 0")
	}
	if err := checkTimeout("waitaof", "WAITAOF", client, o.Timeout); err != nil {
		return nil, err
	}
	return &Locker{client: client, wait: &waitCommand{
		args: []any{"waitaof", o.Local, o.Replicas, o.Timeout.Milliseconds()},
		check: func(reply any) error {
			var synced [2]int64 // the primary, and the replicas
			list, _ := reply.([]any)
			for i := range min(len(list), len(synced)) {
				synced[i], _ = list[i].(int64)
			}
			if synced[0] < int64(o.Local) || synced[1] < int64(o.Replicas) {
				return fmt.Errorf("%w: on disk at %d of %d primaries and %d of %d replicas within %v",
					lock.ErrUnreplicated, synced[0], o.Local, synced[1], o.Replicas, o.Timeout)
			}
			return nil
		},
	}}, nil
}
