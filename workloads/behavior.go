package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// Behavior is what a lock client was seen to do on Redis. It depends on the client's version and
// settings, and on the servers. A field is nil if it could not be observed.
type Behavior struct {
	Client      string         // the client's name, with the options of its library
	Waits       *bool          // whether it sends WAIT or WAITAOF for each lock
	Lease       *time.Duration // 0 if its locks never expire
	Renews      *bool
	ChecksOwner *bool // whether its release leaves another holder's lock alone
}

// Observe tries out the lock client of each path, and returns a copy of paths in which their Behavior is set. That
// takes a few seconds for each client that has not been observed yet. It uses only scratch keys under s.Prefix. If
// a client's release deletes another holder's lock, the error wraps lock.ErrUnsafeRelease.
func Observe(ctx context.Context, stack *env.Stack, s Settings, paths []Path) ([]Path, error) {
	paths = slices.Clone(paths)
	for i := range paths {
		path := paths[i]
		if !path.Unobserved() {
			continue
		}
		b, err := path.observe(ctx, stack, s)
		if err != nil {
			return nil, fmt.Errorf("path %s: observing its client: %w", path.Label(), err)
		}
		if b.ChecksOwner != nil && !*b.ChecksOwner {
			return nil, fmt.Errorf("%w: after %s had lost a lock, its release deleted that of the next holder; "+
				"it must compare the owner and delete the key in one script", lock.ErrUnsafeRelease, b.Client)
		}
		for j := range paths {
			if path.SharesClient(paths[j]) {
				paths[j].setBehavior(b)
			}
		}
	}
	return paths, nil
}

func (p *Path) setBehavior(b *Behavior) {
	p.behavior = b
	p.waitsForReplicas = b.Waits != nil && *b.Waits
	// If it is unknown whether the client renews its lease, assume that it does. The scenario in which renewals
	// fail is then run for this client instead of being skipped.
	p.renews = b.Renews == nil || *b.Renews
	if p.waitsForReplicas && p.Kind == KindSingleNode {
		p.Kind = KindReplicated
	}
}

// Unobserved reports whether the path has a lock client on Redis that Observe has not seen yet.
// Until then, Renews and Replicated report false.
func (p Path) Unobserved() bool { return p.client != nil && p.service == Redis && p.behavior == nil }

// Behavior returns what Observe has found, or nil.
func (p Path) Behavior() *Behavior { return p.behavior }

// Lease returns how long the path's locks last without renewal if it is opened with ttl, which a
// lock client may ignore. It is 0 if they never expire.
func (p Path) Lease(ttl time.Duration) time.Duration {
	if p.behavior != nil && p.behavior.Lease != nil {
		return *p.behavior.Lease
	}
	return ttl
}

// observe finds out the Behavior of the path's client. It runs two instances of the client. One is configured as
// usual, and the other has a lease that is short enough to wait for its end.
func (p Path) observe(ctx context.Context, stack *env.Stack, s Settings) (_ *Behavior, err error) {
	s.Workers, s.Ledger, s.AcquireTimeout = 1, false, 0
	var session Session
	defer func() { err = errors.Join(err, session.Close()) }()
	if err := session.connect(ctx, stack, p, []*lock.Service{Redis}, s); err != nil {
		return nil, err
	}
	if session.adapter, err = p.openClient(ctx, stack, s); err != nil {
		return nil, err
	}
	session.sharedAdapter = s.Clients != nil

	name := scratchKey(s.Prefix, 0)
	if s.Clients != nil {
		name = s.Clients.ScratchKey(s.Prefix)
	}
	probe := probe{redis: session.redis, name: name, key: p.StoredKey(s.Prefix, name)}
	defer probe.remove(context.WithoutCancel(ctx))
	b := &Behavior{Client: strings.Join(append([]string{p.Name}, p.clientArguments()...), ":")}
	if b.Lease, err = probe.lease(ctx, session.adapter); err != nil && !errors.Is(err, lock.ErrHeld) {
		return nil, err
	}
	if stack.Redis.Supports(env.CmdInfo) {
		b.Waits = probe.waits(ctx, session.adapter)
	}

	s.TTL, s.ForceTTL, s.Clients = probeLease, true, nil
	// A client may refuse such a short lease, or a second instance. Its remaining behavior then stays
	// unknown.
	if short, err := p.openClient(ctx, stack, s); err == nil {
		defer short.Close()
		b.ChecksOwner = probe.checksOwner(ctx, short, session.adapter)
		b.Renews = probe.renews(ctx, short) // last, because a cold JVM might renew too late
	}
	switch {
	case b.Lease != nil && *b.Lease == 0:
		b.Renews = new(false)
	case s.WatchLease && p.client.Language == "" && b.Renews != nil && !*b.Renews:
		// The client did not renew the short lease, so watch its real lease too. A custom client may renew at a
		// fixed interval, whereas the libraries in the catalog derive their interval from the lease.
		b.Renews = cmp.Or(probe.renews(ctx, session.adapter), b.Renews)
	}
	return b, context.Cause(ctx)
}
