// Package replicationwindow measures the replication window: how long a granted lock is
// missing on the replica. A primary that dies in that time loses the lock.
package replicationwindow

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/workloads"
)

const pathName = "setnx"

// Plan is one measurement of the replication window.
type Plan struct {
	Rate       float64       // grants per second
	ReplicaRTT time.Duration // added between primary and replica
	Jitter     time.Duration // peak-to-peak variation of the one-way delay
	Duration   time.Duration // excludes one second of warm-up
	TTL        time.Duration // of the locks
	OpTimeout  time.Duration
}

// Measure starts servers, and measures how long it takes until a granted
// lock is on the replica.
func Measure(ctx context.Context, plan Plan, provider env.Provider) (results.Window, error) {
	w, err := plan.measure(ctx, provider)
	if err != nil {
		return w, fmt.Errorf("measuring the replication window: %w", err)
	}
	w.RatePerS = plan.Rate
	w.ReplicaRTTNS = int64(plan.ReplicaRTT)
	w.Path = pathName
	return w, nil
}

func (p Plan) measure(ctx context.Context, provider env.Provider) (w results.Window, err error) {
	stack, err := provider.Start(ctx, env.Spec{Replicas: 1, Delays: p.ReplicaRTT > 0, Pin: placement.Current().Pin()})
	if err != nil {
		return w, err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	if p.ReplicaRTT > 0 {
		if err := stack.Delayer.Set(ctx, p.ReplicaRTT, 0, p.Jitter); err != nil {
			return w, err
		}
	}
	path, err := workloads.Find(pathName)
	if err != nil {
		return w, err
	}
	settings := workloads.Settings{Prefix: "lockcost:window:", OpTimeout: p.OpTimeout, Workers: 64}
	session, err := path.Open(ctx, stack, settings)
	if err != nil {
		return w, err
	}
	defer session.Close()
	watcher, err := watchKeys(ctx, stack, settings.Prefix)
	if err != nil {
		return w, err
	}
	plan := load.Plan{
		Rate: p.Rate, Warmup: time.Second, Duration: p.Duration, Workers: 1024, Timeout: p.OpTimeout,
		Sleep: stack.SharesDriverCPUs(),
	}
	warmup := load.WarmupSlots(plan)
	var mu sync.Mutex
	granted := map[int64]time.Time{} // by slot
	recording, err := load.Run(ctx, plan, func(ctx context.Context) (context.Context, load.Operation) {
		return ctx, func(ctx context.Context, o *load.Op) error {
			lease, err := session.Locker.TryLock(ctx, settings.Prefix+strconv.FormatInt(o.Slot, 10), p.TTL)
			if err != nil {
				return err
			}
			if at := time.Now(); o.Slot >= warmup {
				mu.Lock()
				granted[o.Slot] = at
				mu.Unlock()
			}
			return lease.Unlock(ctx)
		}
	})
	time.Sleep(p.ReplicaRTT + p.Jitter + 500*time.Millisecond) // for writes in flight
	at, watchErr := watcher.close()
	if err := errors.Join(err, watchErr); err != nil {
		return w, err
	}
	if recording.Interrupted {
		return w, context.Cause(ctx)
	}
	return compare(granted, at), nil
}

// compare compares when locks were granted with when the replica had them, by
// slot.
func compare(granted, seen map[int64]time.Time) (w results.Window) {
	h := hlog.NewHistogram()
	for slot, granted := range granted {
		visible, ok := seen[slot]
		if !ok {
			w.Unseen++
			continue
		}
		if !visible.After(granted) {
			w.Early++
		}
		h.Record(int64(max(0, visible.Sub(granted))))
	}
	w.Visible = h.Span()
	return w
}

// keyWatcher records when each key arrives on a replica.
type keyWatcher struct {
	client *redis.Client
	pubsub *redis.PubSub
	done   chan struct{}
	at     map[int64]time.Time
	err    error // why the subscription ended; valid once done is closed
}

// watchKeys subscribes to the replica's keyspace notifications
// (https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/). A notification
// takes as long to arrive as the primary's reply to the client, so the two times are
// comparable.
func watchKeys(ctx context.Context, stack *env.Stack, prefix string) (*keyWatcher, error) {
	c := redis.NewClient(stack.Redis.Options(stack.Redis.Replicas[0]))
	if err := c.ConfigSet(ctx, "notify-keyspace-events", "K$").Err(); err != nil {
		return nil, errors.Join(fmt.Errorf("enabling keyspace notifications: %w", err), c.Close())
	}
	channel := "__keyspace@0__:" + prefix
	s := &keyWatcher{client: c, pubsub: c.PSubscribe(ctx, channel+"*"), done: make(chan struct{}),
		at: map[int64]time.Time{}}
	if _, err := s.pubsub.ReceiveTimeout(ctx, 5*time.Second); err != nil {
		return nil, errors.Join(fmt.Errorf("subscribing to the replica: %w", err), s.pubsub.Close(), c.Close())
	}
	go func() {
		defer close(s.done)
		for {
			m, err := s.pubsub.ReceiveMessage(ctx)
			at := time.Now()
			if err != nil {
				s.err = err
				return
			}
			slot, err := strconv.ParseInt(strings.TrimPrefix(m.Channel, channel), 10, 64)
			if err == nil && m.Payload == "set" {
				s.at[slot] = at
			}
		}
	}()
	return s, nil
}

// close unsubscribes and returns the arrival times. It returns an error if the
// subscription had ended early.
func (s *keyWatcher) close() (map[int64]time.Time, error) {
	var err error
	select {
	case <-s.done:
		err = fmt.Errorf("subscribing to the replica: %w", s.err)
	default:
	}
	_ = s.pubsub.Close()
	<-s.done
	_ = s.client.Close()
	return s.at, err
}
