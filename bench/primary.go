package bench

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/bench/load"
	"lockcost/env"
)

const timeOfDay = "15:04:05.0 UTC"

// primaryWatch detects failovers without adding load. Its evidence, best first, is Sentinel's
// events, READONLY errors, and a different server answering at a primary's address.
type primaryWatch struct {
	redis  env.Redis
	cancel context.CancelFunc
	wg     sync.WaitGroup
	last   map[string]observation // by address

	mu        sync.Mutex
	announced string // the primary in the latest Sentinel event
	switches  []string
	readOnly  errorBurst
}

// observation is the server that answered at an address.
type observation struct {
	runID, role string
	at          time.Time
}

type errorBurst struct {
	first, last time.Time
}

func watchPrimary(ctx context.Context, r env.Redis) *primaryWatch {
	w := &primaryWatch{redis: r, last: map[string]observation{}}
	w.poll(ctx)
	ctx, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	for _, addr := range r.Sentinels {
		w.wg.Go(func() { w.listen(ctx, addr) })
	}
	return w
}

func (w *primaryWatch) close() {
	w.cancel()
	w.wg.Wait()
}

// listen records a Sentinel's events, reconnecting after errors.
func (w *primaryWatch) listen(ctx context.Context, addr string) {
	sentinel := redis.NewSentinelClient(w.redis.SentinelOptions(addr))
	defer sentinel.Close()
	pubsub := sentinel.Subscribe(ctx, "+switch-master")
	defer context.AfterFunc(ctx, func() { _ = pubsub.Close() })() // unblocks ReceiveMessage
	for ctx.Err() == nil {
		m, err := pubsub.ReceiveMessage(ctx)
		if err != nil {
			_ = poll.Sleep(ctx, time.Second)
			continue
		}
		name, from, to := env.ParseSwitch(m.Payload)
		w.mu.Lock()
		if name == w.redis.MasterName && to != w.announced { // every Sentinel announces it
			w.announced = to
			w.switches = append(w.switches, fmt.Sprintf("the primary changed from %s to %s at %s, according to Sentinel",
				from, to, time.Now().UTC().Format(timeOfDay)))
		}
		w.mu.Unlock()
	}
}

// classify wraps the package's classify to time READONLY errors, which come from a demoted
// primary.
func (w *primaryWatch) classify(err error) (load.Outcome, string) {
	if redis.IsReadOnlyError(err) {
		w.mu.Lock()
		w.readOnly.last = time.Now().UTC()
		w.readOnly.first = cmp.Or(w.readOnly.first, w.readOnly.last)
		w.mu.Unlock()
	}
	return classify(err)
}

// changes describes the failovers since the last call.
func (w *primaryWatch) changes(ctx context.Context) []string {
	changes := w.poll(ctx)
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.switches != nil {
		changes = w.switches
	} else if b := w.readOnly; !b.first.IsZero() {
		changes = []string{fmt.Sprintf("the primary changed: READONLY errors began at %s and lasted %v",
			b.first.Format(timeOfDay), b.last.Sub(b.first).Round(time.Millisecond))}
	}
	w.switches = nil
	w.readOnly = errorBurst{}
	return changes
}

// poll identifies each primary and describes the changes since it last answered.
func (w *primaryWatch) poll(ctx context.Context) (changes []string) {
	if len(w.redis.Sentinels) > 0 {
		return nil
	}
	for _, shard := range w.redis.AllShards() {
		addr := shard.Primary
		info := serverInfo(ctx, w.redis, addr)
		if info == nil {
			continue
		}
		now := observation{info["run_id"], info["role"], time.Now().UTC()}
		if was, ok := w.last[addr]; ok && (was.runID != now.runID || was.role != now.role) {
			changes = append(changes, fmt.Sprintf("the primary at %s changed or restarted between %s and %s",
				addr, was.at.Format(timeOfDay), now.at.Format(timeOfDay)))
		}
		w.last[addr] = now
	}
	return changes
}

// serverInfo returns a server's INFO, or nil if it is unavailable. It uses a new connection,
// which a proxy or a DNS name routes to the current primary.
func serverInfo(ctx context.Context, r env.Redis, addr string) map[string]string {
	if !r.Supports(env.CmdInfo) {
		return nil
	}
	c := r.Client(addr)
	defer c.Close()
	text, err := c.Info(ctx).Result()
	if err != nil {
		return nil
	}
	return env.ParseInfo(text)
}

// replicaCount returns how many replicas the primary has, or nil if it does not report them.
// For a cluster it is the minimum over the shards.
func replicaCount(ctx context.Context, stack *env.Stack) (count *int) {
	if stack.Owned {
		return new(len(stack.Redis.Replicas))
	}
	for _, shard := range stack.Redis.AllShards() {
		info := serverInfo(ctx, stack.Redis, shard.Primary)
		if info["connected_slaves"] == "" {
			return nil
		}
		if n := env.OnlineReplicas(info); count == nil || n < *count {
			count = &n
		}
	}
	return count
}
