package primary

import (
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/env"
)

// Event is the name of a Sentinel's message
// (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#pubsub-messages).
type Event string

// The events that an Observer subscribes to.
const (
	FailoverTried Event = "+try-failover"
	noGoodReplica Event = "-failover-abort-no-good-slave"
	notElected    Event = "-failover-abort-not-elected"
	switched      Event = "+switch-master"
)

// Events returns the events of all Sentinels so far, oldest first. They show the failovers
// that have begun or failed, which Changes does not.
func (o *Observer) Events() []Event {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.events)
}

// listen records a Sentinel's events until ctx ends, and reconnects after errors.
func (o *Observer) listen(ctx context.Context, addr string) {
	sentinel := redis.NewSentinelClient(o.redis.SentinelOptions(addr))
	defer sentinel.Close()
	pubsub := sentinel.Subscribe(ctx, string(FailoverTried), string(noGoodReplica), string(notElected), string(switched))
	defer context.AfterFunc(ctx, func() { _ = pubsub.Close() })() // unblocks ReceiveMessage
	for ctx.Err() == nil {
		m, err := pubsub.ReceiveMessage(ctx)
		if err != nil {
			_ = poll.Sleep(ctx, time.Second)
			continue
		}
		if Event(m.Channel) != switched {
			o.mu.Lock()
			o.events = append(o.events, Event(m.Channel))
			o.mu.Unlock()
		} else if name, _, to := env.ParseSwitch(m.Payload); name == o.redis.MasterName {
			o.shards[0].observe(ctx, to)
		}
	}
}
