package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sync/errgroup"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Minter returns a minter that costs one quorum write per token. Its znode persists until
// RemoveAll.
func (c *Client) Minter() lock.Minter { return c }

// counter returns a path that no escaped key can have.
func (c *Client) counter() string { return c.config.Root + "/%counter" }

// Mint returns the zxid of a write to the counter. A lost reply leaves a gap in the sequence.
func (c *Client) Mint(ctx context.Context) (uint64, error) {
	ctx, cancel := c.RequestContext(ctx)
	defer cancel()
	s, err := c.connection(ctx)
	if err != nil {
		return 0, err
	}
	token, err := c.mint(ctx, s)
	if errors.Is(err, zk.ErrNoNode) {
		if err = s.create(ctx, c.counter(), zk.FlagPersistent); err == nil {
			token, err = c.mint(ctx, s)
		}
	}
	if err != nil {
		return 0, fmt.Errorf("writing %s on ZooKeeper at %s: %w", c.counter(), c.name, classify(err))
	}
	return token, nil
}

func (c *Client) mint(ctx context.Context, s *connection) (uint64, error) {
	return await(ctx, s, func() (uint64, error) {
		stat, err := s.conn.Set(c.counter(), nil, -1)
		if err != nil {
			return 0, err
		}
		return uint64(stat.Mzxid), nil
	})
}

// connection returns the connection of the current session.
func (c *Client) connection(ctx context.Context) (*connection, error) {
	s, err := c.Session(ctx)
	if err != nil {
		return nil, err
	}
	return s.(*connection), nil
}

// Check verifies quorum and the permissions needed for locks and tokens. It creates the
// root and the counter.
func (c *Client) Check(ctx context.Context) error {
	ctx, cancel := c.RequestContext(ctx)
	defer cancel()
	if _, err := c.Mint(ctx); err != nil {
		return c.explain(err)
	}
	lease, err := c.TryLock(ctx, "%check", time.Second)
	if errors.Is(err, lock.ErrHeld) { // another client is checking at the same time
		return nil
	}
	if err != nil {
		return c.explain(err)
	}
	return c.explain(lease.Unlock(ctx))
}

// explain adds advice to an error from Check.
func (c *Client) explain(err error) error {
	switch lock.ClassOf(err) {
	case lock.NoPerm:
		return fmt.Errorf("%s requires the permissions cdrw (see getAcl %s): %w", c.config.Root, c.config.Root, err)
	case lock.Timeout, lock.Unavailable:
		return fmt.Errorf("timed out after %v; check that the ensemble has a quorum: %w", session.DialTimeout, err)
	}
	return err
}

// RemoveAll deletes the root and everything below it, including locks that are
// held.
func (c *Client) RemoveAll(ctx context.Context) error {
	s, err := c.connection(ctx)
	if err != nil {
		return err
	}
	if err := c.removeTree(ctx, s, c.config.Root); err != nil {
		return fmt.Errorf("removing %s from ZooKeeper at %s: %w", c.config.Root, c.name, classify(err))
	}
	return nil
}

const removeConcurrency = 32

// removeTree deletes path recursively, tolerating concurrent deletions.
func (c *Client) removeTree(ctx context.Context, s *connection, path string) error {
	children, err := s.children(ctx, path)
	if err != nil {
		return ignore(err, zk.ErrNoNode)
	}
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(removeConcurrency)
	for _, child := range children {
		g.Go(func() error { return c.removeTree(groupCtx, s, path+"/"+child) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	_, err = await(ctx, s, func() (struct{}, error) { return struct{}{}, s.conn.Delete(path, -1) })
	return ignore(err, zk.ErrNoNode)
}
