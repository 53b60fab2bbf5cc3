package redis

import (
	"context"
	"fmt"
	"time"

	"lockcost/workloads/lock"
)

// Ping is a control that grants every lock after one PING. It measures a bare round trip
// on the lockers' connections.
type Ping struct {
	client *Client
}

var _ lock.Locker = (*Ping)(nil)

// NewPing returns a Ping that uses client's connections.
func NewPing(client *Client) *Ping { return &Ping{client: client} }

// TryLock makes one round trip and grants. It locks nothing, so releasing takes
// no round trip.
func (p *Ping) TryLock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	n, err := p.client.enter(ctx, key)
	if err != nil {
		return nil, err
	}
	defer n.leave()
	if _, err := p.client.do(ctx, key, nil, "ping"); err != nil {
		return nil, classify(fmt.Errorf("ping %s: %w", p.client.name, err))
	}
	return lock.Null{}.TryLock(ctx, "", 0)
}
