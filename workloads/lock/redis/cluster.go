package redis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

const (
	// reloadInterval is the minimum time between reloads of the slot map. It is about how
	// far a busy client lags behind the cluster in a failover.
	reloadInterval = 50 * time.Millisecond
	// hedgeDelay is how long a reload waits for one node before it also asks the next.
	hedgeDelay = 50 * time.Millisecond
	// maxReloadWait is how long a command that got no reply waits for the new slot map.
	maxReloadWait = 4 * hedgeDelay
)

// cluster routes keys by the slot map of a Redis Cluster.
//
// go-redis's ClusterClient cannot do this job. It sends WAIT, which has no key, to an
// arbitrary shard, and it resends commands after network errors, so that a SET NX can find
// its own lock.
type cluster struct {
	config Config
	owners [env.SlotCount]atomic.Pointer[node] // nil if unknown

	mu         sync.Mutex
	byAddr     map[string]*node // by announced address
	members    []string         // the nodes of the latest slot map
	reloading  chan struct{}    // closed when the reload in progress ends; nil if there is none
	lastReload time.Time
	closed     bool
}

func newCluster(config Config) *cluster {
	return &cluster{config: config, byAddr: map[string]*node{}}
}

// node returns the pool for addr, creating it on first use.
func (c *cluster) node(addr string) *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byAddr[addr] == nil {
		config := c.config
		config.Primary = addr
		c.byAddr[addr] = newNode(config, addr)
		if c.closed {
			_ = c.byAddr[addr].Close()
		}
	}
	return c.byAddr[addr]
}

func (c *cluster) route(key string) *node {
	if owner := c.owners[env.KeySlot(key)].Load(); owner != nil {
		return owner
	}
	return c.node(c.config.Cluster[0]) // it will reply MOVED or CLUSTERDOWN
}

func (c *cluster) redirect(key string, from *node, err error) (target, bool) {
	if addr, ok := redis.IsAskError(err); ok {
		return target{node: c.node(env.AnnouncedAddr(addr, from.name)), asking: true}, true
	}
	if addr, ok := redis.IsMovedError(err); ok {
		owner := c.node(env.AnnouncedAddr(addr, from.name))
		c.owners[env.KeySlot(key)].Store(owner)
		c.reload() // other slots have probably moved too
		return target{node: owner}, true
	}
	if code := replyCode(err); code != "" {
		if code == "CLUSTERDOWN" || code == "READONLY" || code == "LOADING" {
			c.reload() // the node may not know yet that it has been replaced
		}
		return target{}, false
	}
	// There was no reply, and a dead primary cannot redirect us. Wait for the new slot map even if the command
	// cannot be resent, so that its rollback goes to the new primary.
	if reloaded := c.reload(); reloaded != nil {
		select {
		case <-reloaded:
		case <-time.After(maxReloadWait):
		}
	}
	owner := c.route(key)
	return target{node: owner}, owner != from && !indeterminate(err)
}

// reload refreshes the slot map in the background. It returns a channel that is closed when
// that is done, or nil if the map was reloaded within the last reloadInterval.
func (c *cluster) reload() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.reloading == nil && time.Since(c.lastReload) >= reloadInterval {
		c.reloading = make(chan struct{})
		go func() {
			_ = c.refresh(context.Background()) // the next failed command tries again
			c.mu.Lock()
			defer c.mu.Unlock()
			close(c.reloading)
			c.reloading = nil
			c.lastReload = time.Now()
		}()
	}
	return c.reloading
}

func (c *cluster) refresh(ctx context.Context) error {
	shards, err := c.readShards(ctx)
	if err != nil {
		return err
	}
	for _, shard := range shards {
		owner := c.node(shard.Primary)
		for _, r := range shard.Slots {
			for slot := r.Start; slot <= r.End; slot++ {
				c.owners[slot].Store(owner)
			}
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.members = env.Redis{Shards: shards}.Addrs()
	return nil
}

// readShards returns the first slot map that any node sends. It asks them in random order,
// so that a node with a stale view cannot mislead the client for long.
func (c *cluster) readShards(ctx context.Context) ([]env.Shard, error) {
	c.mu.Lock()
	addrs := slices.Concat(c.config.Cluster, c.members)
	c.mu.Unlock()
	slices.Sort(addrs)
	addrs = slices.Compact(addrs)
	rand.Shuffle(len(addrs), func(i, j int) { addrs[i], addrs[j] = addrs[j], addrs[i] })

	ctx, cancel := context.WithTimeout(ctx, c.config.dialTimeout)
	defer cancel()
	replies := make(chan []env.Shard, len(addrs))
	errs := make(chan error, len(addrs))
	for asked, failed := 0, 0; ; asked++ {
		if asked < len(addrs) {
			n := c.node(addrs[asked])
			go func() {
				if shards, err := env.ReadShards(ctx, n.Client); err != nil {
					errs <- fmt.Errorf("loading the slot map: %w", n.explainACL(err, "CLUSTER SLOTS"))
				} else {
					replies <- shards
				}
			}()
		}
		select {
		case shards := <-replies:
			return shards, nil
		case err := <-errs:
			failed++
			if failed == len(addrs) {
				return nil, err
			}
		case <-time.After(hedgeDelay):
		}
	}
}

func (c *cluster) tag(key string) string { return env.SlotTag(env.KeySlot(key)) }

func (c *cluster) tags() map[*node][]string {
	tags := map[*node][]string{}
	for slot := range c.owners {
		if owner := c.owners[slot].Load(); owner != nil {
			tags[owner] = append(tags[owner], env.SlotTag(slot))
		}
	}
	return tags
}

func (c *cluster) nodes() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.byAddr))
}

func (c *cluster) close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	var errs []error
	for _, n := range c.byAddr {
		errs = append(errs, n.Close())
	}
	return errors.Join(errs...)
}
