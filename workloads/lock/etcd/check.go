package etcd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Minter returns a minter that costs one quorum write per token. Its key persists until
// RemoveAll.
func (c *Client) Minter() lock.Minter { return c }

// Mint returns the revision of a write to the counter. A lost reply leaves a gap in the sequence.
func (c *Client) Mint(ctx context.Context) (uint64, error) {
	ctx, cancel := c.RequestContext(ctx)
	defer cancel()
	reply, err := c.etcd.Put(ctx, c.counter(), "")
	if err != nil {
		return 0, fmt.Errorf("writing %s on etcd at %s: %w", c.counter(), c.name, classify(err))
	}
	return uint64(reply.Header.Revision), nil
}

// Check verifies quorum and the permissions needed for locks and tokens. It leaves no keys
// behind.
func (c *Client) Check(ctx context.Context) error {
	ctx, cancel := c.RequestContext(ctx)
	defer cancel()
	key := c.prefix + "/check"
	if _, err := c.etcd.Get(ctx, c.prefix, clientv3.WithPrefix(), clientv3.WithCountOnly()); err != nil {
		return c.explain("read", err)
	}
	s, err := c.Session(ctx)
	if err != nil {
		return err
	}
	if _, err := c.etcd.Put(ctx, key, "", clientv3.WithLease(s.(*lease).id)); err != nil {
		return c.explain("write", err)
	}
	if _, err := c.etcd.Delete(ctx, key); err != nil {
		return c.explain("write", err)
	}
	held, err := c.TryLock(ctx, "/check", time.Second)
	if errors.Is(err, lock.ErrHeld) { // another client is checking at the same time
		return nil
	}
	if err != nil {
		return err
	}
	return held.Unlock(ctx)
}

// explain adds advice to an error from Check.
func (c *Client) explain(op string, err error) error {
	switch class := classOf(err); {
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return fmt.Errorf("user %s may not %s keys %s* on etcd at %s; try etcdctl role grant-permission ROLE readwrite "+
			"--prefix %s: %w",
			c.user, op, c.prefix, c.name, c.prefix, classify(err))
	case errors.Is(err, rpctypes.ErrUserEmpty):
		return fmt.Errorf("etcd at %s requires a username and password: %w", c.name, classify(err))
	case class == lock.Timeout || class == noLeader || class == lock.Unavailable:
		return fmt.Errorf("etcd at %s: %s timed out after %v; check that it has a quorum: %w",
			c.name, op, session.DialTimeout, classify(err))
	default:
		return fmt.Errorf("etcd at %s: cannot %s keys %s*: %w", c.name, op, c.prefix, classify(err))
	}
}

// RemoveAll deletes every key below the prefix, including locks that are held.
func (c *Client) RemoveAll(ctx context.Context) error {
	if _, err := c.etcd.Delete(ctx, c.prefix, clientv3.WithPrefix()); err != nil {
		return fmt.Errorf("removing keys %s* from etcd at %s: %w", c.prefix, c.name, classify(err))
	}
	return nil
}
