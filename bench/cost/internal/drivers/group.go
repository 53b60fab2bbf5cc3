// Package drivers coordinates the drivers of a distributed run through the Redis that they measure, which is the one
// server that all of them can reach.
//
// Each driver keeps its status in one field of a hash, and reads those of the others five times a second. That gives
// the drivers a barrier at which they wait for each other, a common clock, and a way to notice that one has failed.
// Every driver rewrites its whole status each time, so a failover that loses writes does no harm.
package drivers

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/workloads/lock/redis"
)

// ErrIncomplete is matched by the errors that mean that some driver of the run has failed or is missing.
var ErrIncomplete = errors.New("the run is incomplete")

// Options describe a driver and its run.
type Options struct {
	Redis         env.Redis
	Name          string // of the run
	Number, Count int    // Number is from 1 to Count
	// Settings must be the same for all drivers.
	Settings map[string]string
	// StartTimeout is how long Join waits for the other drivers.
	StartTimeout time.Duration
}

// Group is one driver's view of the others.
type Group struct {
	options Options
	client  *redis.Client
	key     string
	// failed is canceled with the first failure of any driver.
	failed         context.Context
	fail           context.CancelCauseFunc
	stopHeartbeats func()

	mu    sync.Mutex
	own   status
	peers map[int]*peer // by number
}

// Join waits until all drivers of the run are there. It fails with ErrIncomplete if one does not come in time, fails
// meanwhile, or has other settings. If it succeeds, the caller must call Stop and then Leave.
func Join(ctx context.Context, o Options) (*Group, error) {
	config := redis.Config{Redis: o.Redis, PoolSize: 1, ReadTimeout: 2 * time.Second}
	if o.Redis.IsCluster() {
		config.Cluster = o.Redis.Addrs()
	}
	client, err := redis.Open(ctx, config)
	if err != nil {
		return nil, err
	}
	g := &Group{
		options: o, client: client, key: o.Redis.KeyPrefix + "lockcost:drivers:" + o.Name,
		own:   status{Process: rand.Text(), Settings: o.Settings, Barrier: 1, Objections: map[int]string{}},
		peers: map[int]*peer{},
	}
	g.failed, g.fail = context.WithCancelCause(context.Background())
	if err := g.register(ctx); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	waiting, cancel := context.WithTimeout(ctx, o.StartTimeout)
	defer cancel()
	if _, err = g.awaitBarrier(waiting); err == nil {
		return g, nil
	}
	if ctx.Err() == nil {
		g.fail(fmt.Errorf("%w: %s did not join within %v; see whether it has started, and has the same Redis, "+
			"key prefix and name (%q)", ErrIncomplete, g.absent(), o.StartTimeout, o.Name))
	}
	err = g.Stop(err)
	g.Leave()
	return nil, err
}

// absent names the drivers that have not been seen.
func (g *Group) absent() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var numbers []string
	for number := 1; number <= g.options.Count; number++ {
		if p := g.peers[number]; p != nil && !p.joined {
			numbers = append(numbers, strconv.Itoa(number))
		}
	}
	return fmt.Sprintf("%s %s of %d",
		english.PluralWord(len(numbers), "driver", ""), english.WordSeries(numbers, "and"), g.options.Count)
}

// ID returns random bytes that are the same for all drivers of this run, and differ from those of any other run, even
// of one with the same name.
func (g *Group) ID() [sha256.Size]byte {
	g.mu.Lock()
	defer g.mu.Unlock()
	processes := make([]string, g.options.Count)
	processes[g.options.Number-1] = g.own.Process
	for number, p := range g.peers {
		processes[number-1] = p.Process
	}
	return sha256.Sum256([]byte(strings.Join(processes, " ")))
}

// Watch returns a context that is also canceled once any driver has failed.
func (g *Group) Watch(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(g.failed, cancel)
	return ctx, func() { stop(); cancel() }
}

// Ready waits until every driver has called it as often as this one, and returns the time at which the last one did.
// That is the same instant for all of them, on each one's own clock, so their clocks need not agree.
func (g *Group) Ready(ctx context.Context) (time.Time, error) {
	offset, err := g.clockOffset(ctx)
	if err != nil {
		return time.Time{}, err
	}
	g.mu.Lock()
	g.own.Barrier++
	g.own.ArrivedAt = time.Now().Add(-offset).Round(0)
	if g.own.Barrier > 2 { // every driver has compared them
		g.own.Settings = nil
	}
	g.mu.Unlock()
	last, err := g.awaitBarrier(ctx)
	return last.Add(offset), err
}

// Agree is like Ready, but gives all drivers the same answer: the objection of the first one that has any, or "".
func (g *Group) Agree(ctx context.Context, objection string) (string, error) {
	g.mu.Lock()
	barrier := g.own.Barrier + 1
	g.own.Objections[barrier] = objection
	g.mu.Unlock()
	_, err := g.Ready(ctx)
	g.mu.Lock()
	defer g.mu.Unlock()
	all := make([]string, g.options.Count)
	all[g.options.Number-1] = objection
	for number, p := range g.peers {
		all[number-1] = p.Objections[barrier]
	}
	return cmp.Or(all...), err
}

// awaitBarrier waits until all drivers are at this one's barrier, and returns when the last one arrived.
func (g *Group) awaitBarrier(ctx context.Context) (last time.Time, err error) {
	ctx, cancel := g.Watch(ctx)
	defer cancel()
	err = g.await(ctx, func(number int, p *peer) bool {
		if p.joined && p.Stopped && p.Barrier < g.own.Barrier {
			g.fail(fmt.Errorf("%w: %s has ended before the others", ErrIncomplete, g.name(number)))
		}
		return p.joined && p.Barrier >= g.own.Barrier
	})
	if g.failed.Err() != nil {
		return last, context.Cause(g.failed)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	last = g.own.ArrivedAt
	for _, p := range g.peers {
		if p.ArrivedAt.After(last) {
			last = p.ArrivedAt
		}
	}
	return last, err
}

// await waits until done is true for every other driver. It calls done with g.mu held.
func (g *Group) await(ctx context.Context, done func(number int, p *peer) bool) error {
	for {
		all := true
		g.mu.Lock()
		for number, p := range g.peers {
			all = done(number, p) && all
		}
		g.mu.Unlock()
		if all {
			return nil
		}
		if err := poll.Sleep(ctx, heartbeatInterval/4); err != nil {
			return err
		}
	}
}

// Stop tells the others that this driver sends no more load, and waits until they have all stopped or failed, so that
// the caller can remove what they share. If err is not nil, it is why this driver ends early, and ends the others too.
// Stop returns the first failure of any driver, which matches ErrIncomplete. It may be called again.
func (g *Group) Stop(err error) error {
	switch name := g.name(g.options.Number); {
	case errors.Is(err, context.Canceled):
		g.fail(fmt.Errorf("%w: %s was interrupted", ErrIncomplete, name))
	case err != nil:
		g.fail(fmt.Errorf("%w: %s failed: %w", ErrIncomplete, name, err))
	}
	g.mu.Lock()
	g.own.Stopped = true
	g.mu.Unlock()
	_ = g.await(context.Background(), func(_ int, p *peer) bool { return !p.joined || p.Stopped || p.gone })
	return context.Cause(g.failed)
}

// Leave removes this driver's status from Redis, and reports whether it is the last one to do so.
func (g *Group) Leave() (last bool) {
	g.stopHeartbeats()
	defer g.client.Close()
	ctx := context.Background()
	// A driver that has not yet read the final status would otherwise miss the reason for the end.
	if g.write(ctx) == nil {
		time.Sleep(2 * heartbeatInterval)
	}
	remove := []any{"hdel", g.key, g.options.Number}
	for number, p := range g.peers {
		if !p.joined || p.gone {
			remove = append(remove, number)
		}
	}
	_ = g.client.Do(ctx, g.key, remove...) // otherwise the key expires
	remaining, err := g.read(ctx)
	return err == nil && len(remaining) == 0 && g.client.Do(ctx, g.key, "hdel", g.key, lastField).Val() == int64(1)
}

func (g *Group) name(number int) string {
	return fmt.Sprintf("driver %d of %d", number, g.options.Count)
}
