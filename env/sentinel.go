package env

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env/poll"
)

// AwaitSentinels waits until every Sentinel sends clients to a server whose address isPrimary accepts. The timeout
// applies to each of them.
func (r Redis) AwaitSentinels(ctx context.Context, timeout time.Duration, isPrimary func(addr string) bool) error {
	for _, addr := range r.Sentinels {
		c := redis.NewSentinelClient(r.SentinelOptions(addr))
		err := poll.Until(ctx, timeout, func() error {
			at, err := c.GetMasterAddrByName(ctx, r.MasterName).Result()
			if err == nil && !isPrimary(net.JoinHostPort(at[0], at[1])) {
				return fmt.Errorf("it sends clients to %s, which is not the primary", net.JoinHostPort(at[0], at[1]))
			}
			return err
		})
		_ = c.Close()
		if err != nil {
			return fmt.Errorf("the Sentinel on %s: %w", addr, err)
		}
	}
	return nil
}
