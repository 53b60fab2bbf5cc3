package topology

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// event is a message of a Sentinel. Its name is the channel's
// (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#pubsub-messages).
type event struct {
	at   int64 // when it arrived here
	name string
	text string
}

// The events that trials look for.
const (
	objectivelyDown = "+odown"
	failoverTried   = "+try-failover"
	leaderElected   = "+elected-leader"
	replicaPromoted = "+promoted-slave"
	primarySwitched = "+switch-master"
	noGoodReplica   = "-failover-abort-no-good-slave"
	notElected      = "-failover-abort-not-elected"
)

// watcher subscribes to the events of every Sentinel.
type watcher struct {
	now    func() int64
	close  func()
	mu     sync.Mutex
	events []event
}

// watch subscribes to all channels of all Sentinels, and waits until each has
// confirmed.
func watch(ctx context.Context, r env.Redis, now func() int64) (*watcher, error) {
	w := &watcher{now: now}
	var open []io.Closer
	w.close = func() {
		for _, c := range slices.Backward(open) {
			_ = c.Close()
		}
	}
	for _, addr := range r.Sentinels {
		c := redis.NewSentinelClient(r.SentinelOptions(addr))
		s := c.PSubscribe(ctx, "*")
		open = append(open, c, s)
		if _, err := s.ReceiveTimeout(ctx, SettleTimeout); err != nil {
			w.close()
			return nil, fmt.Errorf("subscribing to the Sentinel on %s: %w", addr, err)
		}
		go w.listen(s.Channel())
	}
	return w, nil
}

func (w *watcher) listen(messages <-chan *redis.Message) {
	for m := range messages {
		w.mu.Lock()
		w.events = append(w.events, event{at: w.now(), name: m.Channel, text: m.Payload})
		w.mu.Unlock()
	}
}

// first returns the first event with one of these names after a time.
func (w *watcher) first(after int64, names ...string) (event, bool) {
	return w.find(after, func(e event) bool { return slices.Contains(names, e.name) })
}

func (w *watcher) find(after int64, match func(event) bool) (event, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.IndexFunc(w.events, func(e event) bool { return e.at >= after && match(e) })
	if i < 0 {
		return event{}, false
	}
	return w.events[i], true
}

// count counts the events with this name.
func (w *watcher) count(name string) (n int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range w.events {
		if e.name == name {
			n++
		}
	}
	return n
}

// abortReason returns why the Sentinels promoted no replica after a time.
func (w *watcher) abortReason(after int64) string {
	if e, ok := w.first(after, noGoodReplica, notElected); ok {
		return "Sentinel reported " + e.name + " " + e.text
	}
	if e, ok := w.first(after, objectivelyDown); ok {
		return "Sentinel's last event was " + e.name
	}
	return "no quorum of Sentinels marked the primary as down"
}
