package workloads

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"lockcost/env"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
)

// clientPath returns the path that locks with a library's own client.
func clientPath(c clients.Client) Path {
	p := Path{Name: c.Name, Kind: KindSingleNode, Summary: c.Summary, service: Redis, client: &c}
	for _, service := range Services() {
		if service.Name == c.Service {
			p.service = service
		}
	}
	if p.service != Redis {
		p.Kind = KindReplicated
	}
	for _, o := range c.Options {
		p.options = append(p.options, option{name: o.Name, values: o.Values, help: o.Help})
	}
	return p
}

// Client returns the path's lock library, or nil for a built-in locker.
func (p Path) Client() *clients.Client { return p.client }

// StoredKey returns the Redis key under which the lock is stored. key must start with
// prefix.
func (p Path) StoredKey(prefix, key string) string {
	if p.client == nil {
		return key
	}
	return prefix + p.client.Infix + strings.TrimPrefix(key, prefix)
}

const redissonTokenPrefix = "redisson_lock_token:"

// tokenKey returns the Redis key in which the path's library counts the fencing tokens of the named lock, or "" if
// there is none. That key has no TTL, and is in the same hash slot as the lock.
func (p Path) tokenKey(name string) string {
	switch {
	case p.Name != "redisson" || p.value("lock") != "fenced":
		return ""
	case strings.Contains(name, "{"):
		return redissonTokenPrefix + name
	}
	return redissonTokenPrefix + "{" + name + "}"
}

// checkKeys returns an error if the path's library has keys outside the prefix, and the user may not use them.
func (p Path) checkKeys(ctx context.Context, r env.Redis, prefix string) error {
	if p.Name != "redisson" || r.Username == "" {
		return nil
	}
	c := r.Client(r.Primary)
	defer c.Close()
	if env.IsKeyDenied(c.Get(ctx, "redisson_unlock_latch:{"+prefix+"}").Err()) {
		return lock.Unsupportedf("Redisson has keys that no prefix applies to; try ACL SETUSER %s ~redisson_*", r.Username)
	}
	return nil
}

// WithConfig returns a copy of the path whose library reads the given config file.
func (p Path) WithConfig(file string) Path {
	client := *p.client
	client.Config = file
	p.client = &client
	return p
}

// clientArguments returns the options that were given for the library itself.
func (p Path) clientArguments() []string {
	return slices.DeleteFunc(p.arguments(), func(argument string) bool {
		return !slices.ContainsFunc(p.client.Options, func(o clients.Option) bool {
			return strings.HasPrefix(argument, o.Name+"=")
		})
	})
}

// SharesClient reports whether p and o lock through the same adapter of Settings.Clients.
func (p Path) SharesClient(o Path) bool {
	return p.client != nil && p.Name == o.Name && slices.Equal(p.clientArguments(), o.clientArguments())
}

// openClient starts the library's adapter, or reuses a running one.
func (p Path) openClient(ctx context.Context, stack *env.Stack, s Settings) (*clients.Adapter, error) {
	if err := p.CheckCluster(); err != nil && stack.Redis.IsCluster() {
		return nil, err
	}
	if p.service == Redis && env.IsSocket(stack.Redis.Primary) {
		return nil, lock.Unsupportedf("a lock library needs TCP, but --redis is a Unix socket: give its host:port")
	}
	if p.service == Redis && p.client.Language != "" && !stack.Redis.Supports(env.CmdEval) {
		return nil, lock.Unsupportedf("it needs %s, which this endpoint lacks (%s)",
			env.CmdEval, stack.Redis.Unavailable[env.CmdEval])
	}
	if err := cmp.Or(p.checkScriptCache(stack.Redis), p.checkKeys(ctx, stack.Redis, s.Prefix)); err != nil {
		return nil, err
	}
	custom := p.client.Language == ""
	if custom && stack.Redis.IsCluster() && stack.Delayer != nil {
		// The cluster nodes announce the addresses of their replication proxies. A client that ignores
		// LOCKCOST_NAT_MAP would connect through them, and their RTT would be added to its latency
		// unnoticed.
		return nil, lock.Unsupportedf("a custom client cannot run on a cluster with --replica-rtt or --client-rtt")
	}
	target := clients.Target{
		Redis: stack.Redis, ZooKeeper: dialAddrs(stack, stack.Services[p.service.Name].Addrs),
		Prefix: s.Prefix, TTL: s.TTL, ForceTTL: s.ForceTTL,
	}
	arguments := p.clientArguments()
	start := func() (*clients.Adapter, error) {
		options := clients.Options{SameGroup: s.SameProcessGroup, ShortLived: s.Clients == nil}
		if s.Clients != nil {
			options.SampleKey = func() string { return s.Clients.ScratchKey(s.Prefix) }
		}
		a, err := p.client.Open(ctx, target, arguments, options)
		if err == nil && custom {
			if err := checkShards(ctx, a, stack.Redis, s); err != nil {
				return nil, errors.Join(err, a.Close())
			}
		}
		return a, err
	}
	if s.Clients == nil {
		return start()
	}
	// Paths that differ only in their guard share an adapter.
	return s.Clients.getOrStart(fmt.Sprint(p.Name, arguments, stack.Redis.DialAddr(stack.Redis.Primary), target.ZooKeeper),
		start)
}

const (
	warmUpLocks   = 20                     // concurrent locks per batch
	warmUpTarget  = 100 * time.Millisecond // a batch this fast ends the warm-up
	warmUpTimeout = 10 * time.Second
)

// warmUp acquires locks through a new adapter until it responds quickly. It ignores
// errors, which the first real acquire will report.
func warmUp(ctx context.Context, a *clients.Adapter, prefix string) {
	ctx, cancel := context.WithTimeout(ctx, warmUpTimeout)
	defer cancel()
	for elapsed := warmUpTimeout; elapsed > warmUpTarget && ctx.Err() == nil; {
		start := time.Now()
		var wg sync.WaitGroup
		for i := range warmUpLocks {
			wg.Go(func() {
				if lease, err := a.TryLock(ctx, scratchKey(prefix, int64(i)), 0); err == nil {
					_ = lease.Unlock(ctx)
				}
			})
		}
		wg.Wait()
		elapsed = time.Since(start)
	}
}

// CheckCluster returns a lock.ErrUnsupported if the path cannot run on Redis Cluster.
func (p Path) CheckCluster() error {
	if p.client == nil || p.service != Redis || p.client.Cluster {
		return nil
	}
	return lock.Unsupportedf("the %s adapter does not support Redis Cluster; redisson and redis-py do", p.Name)
}

// checkScriptCache refuses Redisson on an endpoint without SCRIPT LOAD, which it would retry until the
// operation times out. The check is skipped if the configuration file sets useScriptCache.
func (p Path) checkScriptCache(r env.Redis) error {
	if p.Name != "redisson" || r.Supports(env.CmdScript) {
		return nil
	}
	if config, err := os.ReadFile(p.client.Config); err == nil && strings.Contains(string(config), "useScriptCache") {
		return nil
	}
	return lock.Unsupportedf("its script cache needs %s, which this endpoint lacks (%s): "+
		"set useScriptCache: false in the file of --client-config", env.CmdScript, r.Unavailable[env.CmdScript])
}

// checkShards takes a lock on every shard, which fails unless the client is cluster-aware. It does nothing if r is
// not a cluster.
func checkShards(ctx context.Context, a *clients.Adapter, r env.Redis, s Settings) error {
	ctx, cancel := context.WithTimeout(ctx, warmUpTimeout)
	defer cancel()
	for _, shard := range r.Shards {
		lease, err := a.TryLock(ctx, s.Prefix+"check:"+rand.Text()+env.SlotTag(shard.Slots[0].Start), s.TTL)
		if err == nil {
			err = lease.Unlock(ctx)
		}
		if err != nil {
			return fmt.Errorf("cannot lock on cluster shard %s; the client must use LOCKCOST_CLUSTER: %w",
				shard.Primary, err)
		}
	}
	return nil
}

// checkExclusion requests the same lock twice, and fails if the client grants both requests. It ignores other
// errors, which the first job will report.
func (p Path) checkExclusion(ctx context.Context, a *clients.Adapter, s Settings) error {
	ctx, cancel := context.WithTimeout(ctx, warmUpTimeout)
	defer cancel()
	key, start, grants := scratchKey(s.Prefix, 0), time.Now(), 0
	for range 2 {
		if lease, err := a.TryLock(ctx, key, s.TTL); err == nil {
			grants++
			defer func() { _ = lease.Unlock(ctx) }()
		}
	}
	if grants == 2 && time.Since(start) < s.TTL/2 {
		return fmt.Errorf("%w: %s granted a key that another of its workers held", lock.ErrNotExclusive, p.Label())
	}
	return nil
}
