package etcd

import (
	"context"
	"net/url"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// entry is a key in a lock's queue.
type entry struct {
	*lease
	dir          string // prefix of the keys of all holders and waiters
	name         string // our key
	tombstone    string // if this key exists, ours cannot be written
	revision     int64  // revision at which our key was created; 0 if unknown
	readRevision int64  // revision of the last Predecessor read
}

// Entry chooses the etcd keys for an attempt. It escapes the lock's key, so that the prefix of one lock never
// matches the etcd keys of another.
func (s *lease) Entry(key string, number uint64) session.Entry {
	id := strconv.FormatInt(int64(s.id), 16) + "-" + strconv.FormatUint(number, 36)
	dir := s.prefix + url.PathEscape(key) + "/"
	return &entry{lease: s, dir: dir, name: dir + id, tombstone: s.prefix + "/abandoned/" + id}
}

// Token returns the key's create revision.
func (e *entry) Token() uint64 { return uint64(e.revision) }

// Enqueue creates the key in one transaction, unless the attempt has a tombstone.
func (e *entry) Enqueue(ctx context.Context, ifEmpty bool) (first bool, err error) {
	conditions := []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(e.tombstone), "=", 0)}
	if ifEmpty {
		conditions = append(conditions, clientv3.Compare(clientv3.CreateRevision(e.dir), "=", 0).WithPrefix())
	}
	reply, err := e.etcd.Txn(ctx).If(conditions...).
		Then(clientv3.OpPut(e.name, "", clientv3.WithLease(e.id)), clientv3.OpGet(e.dir, clientv3.WithFirstCreate()...)).
		Else(clientv3.OpGet(e.name)).
		Commit()
	if err != nil {
		return false, err
	}
	if reply.Succeeded {
		e.revision = reply.Header.Revision
		return string(reply.Responses[1].GetResponseRange().Kvs[0].Key) == e.name, nil
	}
	// The library repeats a request if it believes that the first one was not
	// sent. Then our key may exist although the condition is no longer true.
	if kvs := reply.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		e.revision = kvs[0].CreateRevision
		return ifEmpty, nil
	}
	if ifEmpty {
		return false, lock.ErrHeld
	}
	return false, session.ErrEntryGone
}

// Predecessor implements session.Entry. It takes one round trip.
func (e *entry) Predecessor(ctx context.Context) (string, error) {
	earlier := append(clientv3.WithLastCreate(), clientv3.WithMaxCreateRev(e.revision-1))
	reply, err := e.etcd.Txn(ctx).Then(clientv3.OpGet(e.name), clientv3.OpGet(e.dir, earlier...)).Commit()
	if err != nil {
		return "", err
	}
	e.readRevision = reply.Header.Revision
	own, others := reply.Responses[0].GetResponseRange().Kvs, reply.Responses[1].GetResponseRange().Kvs
	switch {
	case len(own) == 0 || own[0].CreateRevision != e.revision:
		return "", session.ErrEntryGone
	case len(others) == 0:
		return "", nil
	}
	return string(others[0].Key), nil
}

// Watch waits until name is deleted or the watch fails, starting at readRevision.
func (e *entry) Watch(ctx context.Context, name string) {
	ctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	for reply := range e.etcd.Watch(ctx, name, clientv3.WithRev(e.readRevision+1), clientv3.WithFilterPut()) {
		if len(reply.Events) > 0 || reply.Err() != nil {
			return
		}
	}
}

// Dequeue implements session.Entry. It takes one round trip.
func (e *entry) Dequeue(ctx context.Context) error {
	reply, err := e.etcd.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision(e.name), "=", e.revision)).
		Then(clientv3.OpDelete(e.name)).
		Commit()
	if err == nil && !reply.Succeeded {
		err = session.ErrEntryGone
	}
	return err
}

// Undo deletes the key and writes a tombstone. Without the tombstone, a delayed request could create the key
// again, for example one that was waiting in a paused member. Nobody would release that lock while the session
// lives. The tombstone disappears with the session.
func (e *entry) Undo(ctx context.Context) error {
	_, err := e.etcd.Txn(ctx).
		Then(clientv3.OpDelete(e.name), clientv3.OpPut(e.tombstone, "", clientv3.WithLease(e.id))).
		Commit()
	return err
}
