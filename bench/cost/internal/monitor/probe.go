package monitor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/load"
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
	shards int

	mu     sync.Mutex
	since  time.Time // the last call of Take
	stalls []*stall
}

type stall struct {
	load.Moment
	over bool
}

// StartProbe starts probing with keys that begin with prefix. The caller must call Close.
func StartProbe(ctx context.Context, stack *env.Stack, prefix string) *Probe {
	p := &Probe{since: time.Now(), shards: len(stack.Redis.AllShards())}
	ctx, p.stop = context.WithCancel(ctx)
	for _, shard := range stack.Redis.AllShards() {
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
				if p.time(send, rtt) != nil {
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

// time sends one command, and records a stall if the reply is late. Only the time in which this process was running
// counts, so that a pause of its own is not taken for one of the server.
func (p *Probe) time(send func() error, rtt time.Duration) error {
	reply, last := make(chan error), time.Now()
	go func() { reply <- send() }()
	ticker := time.NewTicker(probeTick)
	defer ticker.Stop()
	s := &stall{Moment: load.Moment{From: last.Add(-probeInterval)}}
	for late := -rtt; ; {
		var err error
		replied := false
		select {
		case err = <-reply:
			replied = true
		case <-ticker.C:
			late, last = late+min(time.Since(last), 2*probeTick), time.Now()
		}
		if late > minLate {
			p.extend(s, late, replied)
		}
		if replied {
			return err
		}
	}
}

func (p *Probe) extend(s *stall, late time.Duration, over bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.To.IsZero() {
		p.stalls = append(p.stalls, s)
	}
	// On average, the stall began half an interval before the command, and ended half a tick after the last one.
	s.To, s.Lost, s.over = time.Now(), late+(probeInterval+probeTick)/2, over
}

// Moments implements load.Plan.Stalls. It returns the stalls since the last call of Take, including those that go on.
func (p *Probe) Moments() (all []load.Moment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.stalls {
		all = append(all, s.Moment)
	}
	return all
}

// Take returns the stalls that have ended since the last call.
func (p *Probe) Take() (seen latency.ServerStalls) {
	if p == nil {
		return seen
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	seen.WatchedNS, seen.Primaries, p.since = int64(time.Since(p.since)), p.shards, time.Now()
	p.stalls = slices.DeleteFunc(p.stalls, func(s *stall) bool {
		if s.over {
			seen.LengthsNS = append(seen.LengthsNS, int64(s.Lost))
		}
		return s.over
	})
	return seen
}

// Close stops probing and closes the connections.
func (p *Probe) Close() {
	if p != nil {
		p.stop()
		p.done.Wait()
	}
}
