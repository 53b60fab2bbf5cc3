package zookeeper

import (
	"context"
	"errors"
	"fmt"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sync/errgroup"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Mint writes to a counter node and returns the transaction ID (zxid) of that write as a fencing token. The node
// persists until RemoveAll. A lost reply leaves a gap in the sequence.
func (c *Client) Mint(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	current, err := c.Session(ctx)
	if err != nil {
		return 0, err
	}
	s, counter := current.(*connection), c.root+"/%counter" // no escaped key has this name
	write := func() (*zk.Stat, error) { return s.conn.Set(counter, nil, -1) }
	stat, err := await(ctx, s, write)
	if errors.Is(err, zk.ErrNoNode) {
		if err = s.create(ctx, counter, zk.FlagPersistent); err == nil {
			stat, err = await(ctx, s, write)
		}
	}
	if err != nil {
		return 0, fmt.Errorf("writing %s on ZooKeeper at %s: %w", counter, c.name, classify(err))
	}
	return uint64(stat.Mzxid), nil
}

// Check verifies quorum and the permissions needed for locks and tokens. It creates the
// root and the counter.
func (c *Client) Check(ctx context.Context) error {
	_, err := c.Mint(ctx)
	if err == nil {
		err = lock.Probe(ctx, c, "%check")
	}
	if lock.ClassOf(err) == lock.NoPerm {
		return fmt.Errorf("%s requires the permissions cdrw (see getAcl %[1]s): %w", c.root, err)
	}
	return err
}

// RemoveAll deletes the root and everything below it, including locks that are
// held.
func (c *Client) RemoveAll(ctx context.Context) error {
	s, err := c.Session(ctx)
	if err != nil {
		return err
	}
	if err := s.(*connection).removeTree(ctx, c.root); err != nil {
		return fmt.Errorf("removing %s from ZooKeeper at %s: %w", c.root, c.name, classify(err))
	}
	return nil
}

const removeConcurrency = 32

// removeTree deletes path recursively, tolerating concurrent deletions.
func (s *connection) removeTree(ctx context.Context, path string) error {
	children, err := s.children(ctx, path)
	if err != nil {
		return ignore(err, zk.ErrNoNode)
	}
	g, groupCtx := errgroup.WithContext(ctx)
	g.SetLimit(removeConcurrency)
	for _, child := range children {
		g.Go(func() error { return s.removeTree(groupCtx, path+"/"+child) })
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return ignore(s.delete(ctx, path), zk.ErrNoNode)
}
