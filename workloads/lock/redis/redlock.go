package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"

	"lockcost/workloads/lock"
)

// redlockTimeoutFactor is the per-node timeout as a fraction of the TTL (redsync's
// default).
const redlockTimeoutFactor = 0.05

// Redlock takes a lock on a majority of independent Redis servers
// (https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/).
// It uses redsync, which sends SET NX PX to all of them at the same time, once.
//
// The lock's validity is the TTL minus the acquire time and 1 % for clock drift. It is
// neither rechecked nor extended, so mutual exclusion fails if the holder pauses for
// longer, or if a node restarts empty and grants the lock again.
type Redlock struct {
	clients []*Client
	nodes   *redsync.Redsync
}

var _ lock.Locker = (*Redlock)(nil)

// ErrNoQuorum means that fewer than a majority of the Redlock nodes replied.
var ErrNoQuorum error = &lock.Error{Service: "redlock", Class: "no-quorum", Err: errors.New("no quorum")}

var errValidityExpired error = &lock.Error{Service: "redlock", Class: "too-late",
	Err: errors.New("lock validity expired during acquire")}

// NewRedlock returns a locker that uses the connections of clients, one for
// each node. There must be an odd number of nodes, at least 3. An even number
// survives no more failures than one node less, and a single node is setnx.
func NewRedlock(clients []*Client) (*Redlock, error) {
	if n := len(clients); n < 3 || n%2 == 0 {
		return nil, fmt.Errorf("redlock needs an odd number of nodes, at least 3, and has %d", n)
	}
	pools := make([]redsyncredis.Pool, len(clients))
	for i, c := range clients {
		pools[i] = redlockNode{client: c, pool: goredis.NewPool(c.router.route("").Client)}
	}
	return &Redlock{clients: clients, nodes: redsync.New(pools...)}, nil
}

// TryLock makes one round trip to every node. If it fails, it makes another to
// release what a minority has granted. Each node has 5 % of the TTL to answer
// (1.5 s of 30 s), but no longer than ctx.
//
// ErrHeld means that a quorum replied but no quorum granted the lock, so two concurrent
// clients may both get it. ErrNoQuorum lists the nodes that failed. A node whose reply is
// lost counts as failed and is rolled back.
func (l *Redlock) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	ttlMS, err := milliseconds(ttl)
	if err != nil {
		return nil, err
	}
	if lock.Expired(ctx) {
		return nil, contextError(ctx)
	}
	ttl = time.Duration(ttlMS) * time.Millisecond
	owner := l.clients[0].newOwner()
	mutex := l.nodes.NewMutex(key,
		redsync.WithExpiry(ttl),
		redsync.WithTimeoutFactor(redlockTimeoutFactor),
		redsync.WithValue(owner),
		redsync.WithGenValueFunc(func() (string, error) { return owner, nil }),
	)
	if err := mutex.TryLockContext(ctx); err != nil {
		return nil, l.acquireError(ctx, mutex, l.count(err))
	}
	timeout := max(time.Duration(redlockTimeoutFactor*float64(ttl)), l.clients[0].resolveTimeout)
	return &redlockLease{redlock: l, mutex: mutex, timeout: timeout}, nil
}

// contextError returns the error for a ctx that is done or past its deadline.
func contextError(ctx context.Context) error {
	return classify(cmp.Or(context.Cause(ctx), context.DeadlineExceeded))
}

// acquireError explains a failed attempt. redsync rolls back partial grants unless ctx has
// expired, in which case they are rolled back here.
func (l *Redlock) acquireError(ctx context.Context, mutex *redsync.Mutex, got tally) error {
	late := lock.Expired(ctx)
	if late {
		cleanup, cancel := l.clients[0].cleanupContext(ctx)
		defer cancel()
		if released := l.unlock(cleanup, mutex); got.taken < l.quorum() {
			got = released
		}
	}
	key, n := mutex.Name(), len(l.clients)
	switch {
	case got.taken >= l.quorum():
		return lock.ErrHeld
	case got.replied() < l.quorum():
		return fmt.Errorf("locking %s: %w", key, l.noQuorum(got))
	case late: // a quorum is reachable, so the deadline was too short
		return fmt.Errorf("locking %s at %d nodes: %w", key, n, contextError(ctx))
	case got.ok >= l.quorum():
		return fmt.Errorf("locking %s at %d nodes: %w", key, n, errValidityExpired)
	}
	return lock.ErrHeld
}

func (l *Redlock) unlock(ctx context.Context, mutex *redsync.Mutex) tally {
	released, err := mutex.UnlockContext(ctx)
	if released {
		return tally{ok: l.quorum()} // the other nodes' answers are unknown
	}
	return l.count(err)
}

func (l *Redlock) quorum() int { return len(l.clients)/2 + 1 }

// tally counts the nodes' replies to one request.
type tally struct {
	ok     int           // nodes on which the request succeeded
	taken  int           // nodes on which another client has the lock
	absent int           // nodes that do not have the lock
	failed map[int]error // by node index
}

func (t tally) replied() int { return t.ok + t.taken + t.absent }

// count tallies the tree of errors that redsync returns.
func (l *Redlock) count(err error) tally {
	t := tally{failed: make(map[int]error)}
	t.add(err)
	t.ok = len(l.clients) - t.taken - t.absent - len(t.failed)
	return t
}

func (t *tally) add(err error) {
	switch e := err.(type) { //nolint:errorlint // visits every node of the error tree
	case nil:
	case *redsync.ErrTaken:
		t.taken += len(e.Nodes)
	case *redsync.ErrNodeTaken:
		t.taken++
	case *redsync.RedisError:
		t.failed[e.Node] = e.Err
	case interface{ Unwrap() []error }:
		for _, inner := range e.Unwrap() {
			t.add(inner)
		}
	default:
		if err == redsync.ErrLockAlreadyExpired { //nolint:errorlint // a leaf of that tree
			t.absent++
		}
	}
}

// noQuorum returns an ErrNoQuorum that lists the failed nodes and wraps the first one's
// error.
func (l *Redlock) noQuorum(t tally) error {
	var names []string
	var first error
	for i, c := range l.clients {
		if err, ok := t.failed[i]; ok {
			names = append(names, c.name)
			first = cmp.Or(first, err)
		}
	}
	return fmt.Errorf("%w: %d of %d nodes replied, need %d; no reply from %s: %w",
		ErrNoQuorum, t.replied(), len(l.clients), l.quorum(), strings.Join(names, ", "), first)
}

// redlockLease is a lock on a majority of nodes.
type redlockLease struct {
	lock.BareLease
	redlock *Redlock
	mutex   *redsync.Mutex
	timeout time.Duration // limits Unlock
}

// Unlock makes one round trip to every node. It succeeds if a majority had the
// lock and has deleted it. It returns ErrLost if a majority no longer had it.
// If too few nodes answered to know either, it returns an ErrNoQuorum that
// names the others. If ctx is already done, it still releases the lock, within
// the ResolveTimeout.
func (l *redlockLease) Unlock(ctx context.Context) error {
	r := l.redlock
	var cancel context.CancelFunc
	if lock.Expired(ctx) {
		ctx, cancel = r.clients[0].cleanupContext(ctx)
	} else {
		ctx, cancel = context.WithTimeout(ctx, l.timeout)
	}
	defer cancel()
	t := r.unlock(ctx, l.mutex)
	switch {
	case t.ok >= r.quorum():
		return nil
	case t.taken+t.absent >= r.quorum():
		return lock.ErrLost
	}
	return fmt.Errorf("unlocking %s: %w", l.mutex.Name(), r.noQuorum(t))
}
