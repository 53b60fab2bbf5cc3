package monitor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results/latency"
)

const (
	probeInterval = 5 * time.Millisecond // from a reply to the next command
	probeTick     = 2 * time.Millisecond // between two looks at the clock while a reply is due
	minLate       = 6 * time.Millisecond // a scheduler can keep any server waiting for less
)

// A Probe sends a command to each Redis primary every few milliseconds, on a connection of its own, to find the stalls
// that hold up every lock. A lagging replica, a full pool or a blocked connection does not delay it. The command
// deletes a key that does not exist, because Redis answers a PING even while it pauses all writes, and so may a proxy.
//
// Take and Close accept a nil Probe.
type Probe struct {
	stop   context.CancelFunc
	done   sync.WaitGroup
	start  time.Time
	shards []env.Shard
	// answered has, for each shard, when the acquire that was granted last had begun, in nanoseconds since start.
	answered []atomic.Int64

	mu     sync.Mutex
	since  time.Time // the last call of Take
	stalls []int64   // their lengths in nanoseconds
}

// StartProbe starts probing with keys that begin with prefix. The caller must call Close.
func StartProbe(ctx context.Context, stack *env.Stack, prefix string) *Probe {
	shards := stack.Redis.AllShards()
	p := &Probe{start: time.Now(), since: time.Now(), shards: shards, answered: make([]atomic.Int64, len(shards))}
	ctx, p.stop = context.WithCancel(ctx)
	for i, shard := range shards {
		c := stack.Redis.Client(shard.Primary)
		context.AfterFunc(ctx, func() { _ = c.Close() }) // ends a command that hangs
		key := prefix + "probe"
		if stack.Redis.IsCluster() && len(shard.Slots) > 0 {
			key += env.SlotTag(shard.Slots[0].Start)
		}
		send := func() error { return unlessReply(c.Del(ctx, key).Err()) }
		p.done.Go(func() {
			rtt := env.MinRTT(send)
			for poll.Sleep(ctx, probeInterval) == nil {
				if p.time(send, rtt, &p.answered[i]) != nil {
					_ = poll.Sleep(ctx, time.Second) // the next command dials again
				}
			}
		})
	}
	return p
}

// unlessReply returns err, unless it is a reply such as NOREPLICAS, which shows just as well that Redis answers.
func unlessReply(err error) error {
	if _, replied := errors.AsType[redis.Error](err); replied {
		return nil
	}
	return err
}

// Answered tells the probe that the primary of a key has just granted a lock, in an acquire that took so long.
func (p *Probe) Answered(key string, took time.Duration) {
	slot := env.KeySlot(key)
	for i, shard := range p.shards {
		if slices.ContainsFunc(shard.Slots, func(r env.SlotRange) bool { return r.Start <= slot && slot <= r.End }) {
			p.answered[i].Store(int64(time.Since(p.start) - took))
		}
	}
}

// time sends one command, and records a stall if the reply is late. Only the time in which this process was running
// counts, so that a pause of its own is not taken for one of the server. An acquire that begins and ends meanwhile
// shows that the primary answers, so the count starts anew.
func (p *Probe) time(send func() error, rtt time.Duration, answered *atomic.Int64) error {
	reply, last := make(chan error), time.Now()
	go func() { reply <- send() }()
	ticker := time.NewTicker(probeTick)
	defer ticker.Stop()
	for late, silentSince := -rtt, last; ; {
		select {
		case err := <-reply:
			p.record(late)
			return err
		case <-ticker.C:
			late, last = late+min(time.Since(last), 2*probeTick), time.Now()
		}
		if time.Duration(answered.Load()) > silentSince.Sub(p.start) {
			p.record(late)
			late, silentSince = -rtt, last
		}
	}
}

func (p *Probe) record(late time.Duration) {
	if late > minLate {
		p.mu.Lock()
		defer p.mu.Unlock()
		// On average, the stall began half an interval before the command, and ended half a tick after the last one.
		p.stalls = append(p.stalls, int64(late+(probeInterval+probeTick)/2))
	}
}

// Take returns the stalls that have ended since the last call.
func (p *Probe) Take() (seen latency.ServerStalls) {
	if p == nil {
		return seen
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	seen = latency.ServerStalls{WatchedNS: int64(time.Since(p.since)), Primaries: len(p.shards), LengthsNS: p.stalls}
	p.since, p.stalls = time.Now(), nil
	return seen
}

// Close stops probing and closes the connections.
func (p *Probe) Close() {
	if p != nil {
		p.stop()
		p.done.Wait()
	}
}
