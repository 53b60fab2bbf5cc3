package zookeeper

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"

	"github.com/go-zookeeper/zk"

	"lockcost/workloads/lock/internal/session"
)

// entry is a node in a lock's queue.
type entry struct {
	*connection
	dir     string                // parent znode of the lock's queue
	prefix  string                // first part of our node's name, with a GUID; the server adds a number
	node    string                // our node's name; "" if unknown
	czxid   uint64                // zxid of the write that created our node; 0 if unknown
	created <-chan result[string] // result of an abandoned Create
}

// lockInfix precedes the sequence number, as in Curator.
const lockInfix = "-lock-"

// Entry chooses the node's name for an attempt. It escapes the lock's key, so
// that no lock's node is below another's.
func (s *connection) Entry(key string, number uint64) session.Entry {
	name := url.PathEscape(key)
	if name == "." || name == ".." { // not allowed in ZooKeeper's paths
		name = "%2E" + name[1:]
	}
	guid := s.seed + strconv.FormatUint(number, 36)
	return &entry{connection: s, dir: s.root + "/" + name, prefix: "_c_" + guid + lockInfix}
}

// Token returns the ID of the transaction that created the znode (its czxid).
func (e *entry) Token() uint64 { return e.czxid }

// maxCreateAttempts limits the retries when ZooKeeper deletes the empty parent container
// concurrently.
const maxCreateAttempts = 5

// Enqueue creates the znode in one quorum write. If the parent is missing, it takes two
// more round trips to create the parent and retry.
func (e *entry) Enqueue(ctx context.Context, _ bool) (first bool, err error) {
	for range maxCreateAttempts {
		if err := e.awaitConnected(ctx); err != nil {
			return false, err
		}
		created := async(func() (string, error) {
			return e.conn.Create(e.dir+"/"+e.prefix, nil, zk.FlagEphemeralSequential, openACL)
		})
		select {
		case <-ctx.Done():
			e.created = created
			return false, context.Cause(ctx)
		case o := <-created:
			if !errors.Is(o.err, zk.ErrNoNode) {
				e.node = strings.TrimPrefix(o.value, e.dir+"/")
				return false, o.err
			}
		}
		// As in Curator (creatingParentContainersIfNeeded), the lock's node is a container:
		// ZooKeeper removes it some time after its last child.
		if err := e.create(ctx, e.dir, zk.FlagContainer); err != nil {
			return false, err
		}
	}
	return false, fmt.Errorf("parent %s disappeared %d times: %w", e.dir, maxCreateAttempts, zk.ErrNoNode)
}

// Predecessor lists the queue in one round trip. The first call also fetches the czxid
// concurrently, because the library's Create does not return it.
func (e *entry) Predecessor(ctx context.Context) (before string, err error) {
	var wg sync.WaitGroup
	var czxidErr error
	if e.czxid == 0 {
		wg.Go(func() { e.czxid, czxidErr = e.readCzxid(ctx) })
	}
	children, err := e.children(ctx, e.dir)
	wg.Wait()
	switch {
	case errors.Is(err, zk.ErrNoNode):
		return "", session.ErrEntryGone
	case err != nil:
		return "", err
	case czxidErr != nil:
		return "", czxidErr
	}
	return nodeBefore(children, e.node)
}

func (e *entry) readCzxid(ctx context.Context) (uint64, error) {
	return await(ctx, e.connection, func() (uint64, error) {
		exists, stat, err := e.conn.Exists(e.dir + "/" + e.node)
		if err != nil {
			return 0, err
		}
		if !exists {
			return 0, session.ErrEntryGone
		}
		return uint64(stat.Czxid), nil
	})
}

// Watch waits until name is deleted, or until the watch fails. After a reconnection the library sets the watch
// again. Like Curator, we set the watch with GetW and not ExistsW, because ExistsW would leave a watch behind if
// the node is already gone.
func (e *entry) Watch(ctx context.Context, name string) {
	events, err := await(ctx, e.connection, func() (<-chan zk.Event, error) {
		_, _, events, err := e.conn.GetW(e.dir + "/" + name)
		return events, err
	})
	if err != nil {
		return
	}
	select {
	case <-events:
	case <-ctx.Done():
	}
}

// Dequeue implements session.Entry. It takes one round trip.
func (e *entry) Dequeue(ctx context.Context) error {
	err := e.delete(ctx, e.dir+"/"+e.node)
	if errors.Is(err, zk.ErrNoNode) {
		return session.ErrEntryGone
	}
	return err
}

// Undo deletes our node. If the Create request is still outstanding, Undo first waits until the library reports
// its result, which may be a lost connection. After that the request can no longer be executed, because the
// servers refuse requests from a connection that the session has left. So either the node exists, and we find it
// by its GUID, or it never will.
func (e *entry) Undo(ctx context.Context) error {
	if e.created != nil {
		select {
		case o := <-e.created:
			e.created, e.node = nil, strings.TrimPrefix(o.value, e.dir+"/")
			if o.err != nil && !mayHaveWritten(o.err) {
				return nil
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if e.node == "" {
		var err error
		if e.node, err = e.find(ctx); e.node == "" {
			return err
		}
	}
	return ignore(e.Dequeue(ctx), session.ErrEntryGone)
}

// find returns the name of our node by its GUID; "" if it does not exist. It
// calls sync first, because the server may lag behind the leader.
func (e *entry) find(ctx context.Context) (string, error) {
	children, err := await(ctx, e.connection, func() ([]string, error) {
		if _, err := e.conn.Sync(e.dir); err != nil {
			return nil, err
		}
		children, _, err := e.conn.Children(e.dir)
		return children, err
	})
	for _, child := range children {
		if strings.HasPrefix(child, e.prefix) {
			return child, nil
		}
	}
	return "", ignore(err, zk.ErrNoNode)
}

// create creates a znode and its missing ancestors, which are persistent. It is not an error
// if the znode exists.
func (s *connection) create(ctx context.Context, name string, flags int32) error {
	create := s.conn.Create
	if flags == zk.FlagContainer {
		create = s.conn.CreateContainer
	}
	try := func() (string, error) { return create(name, nil, flags, openACL) }
	_, err := await(ctx, s, try)
	if errors.Is(err, zk.ErrNoNode) {
		if err = s.create(ctx, path.Dir(name), zk.FlagPersistent); err == nil {
			_, err = await(ctx, s, try)
		}
	}
	return ignore(err, zk.ErrNodeExists)
}

// nodeBefore returns the node in children that is just before own; "" if own is
// the first. It ignores nodes that do not belong to a lock.
func nodeBefore(children []string, own string) (string, error) {
	number, ok := nodeNumber(own)
	if !ok {
		return "", fmt.Errorf("znode %s has no sequence number", own)
	}
	var before string
	var nearest int32 // distance to our number, which is negative
	found := false
	for _, child := range children {
		found = found || child == own
		other, ok := nodeNumber(child)
		if !ok {
			continue
		}
		if distance := other - number; distance < 0 && (before == "" || distance > nearest) {
			before, nearest = child, distance
		}
	}
	if !found {
		return "", session.ErrEntryGone
	}
	return before, nil
}

// nodeNumber parses a znode's sequence number. The signed 32-bit counter wraps, so numbers
// must be compared by their difference.
func nodeNumber(name string) (int32, bool) {
	at := strings.LastIndex(name, lockInfix)
	if at < 0 {
		return 0, false
	}
	n, err := strconv.ParseInt(name[at+len(lockInfix):], 10, 32)
	return int32(n), err == nil
}
