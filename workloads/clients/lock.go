package clients

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"lockcost/workloads/lock"
)

// TryLock acquires the lock on an idle worker. The TTL is fixed when the adapter starts. A
// lock that is granted after ctx is done is released.
func (a *Adapter) TryLock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	return a.acquire(ctx, key)
}

// Blocking returns a locker that waits up to timeout for a held lock, in the library's own
// blocking call.
func (a *Adapter) Blocking(timeout time.Duration) lock.Locker { return blocking{a, timeout} }

type blocking struct {
	adapter *Adapter
	timeout time.Duration
}

func (b blocking) TryLock(ctx context.Context, key string, _ time.Duration) (lock.Lease, error) {
	timeout := b.timeout
	if deadline, ok := ctx.Deadline(); ok { // leave time for the reply, or a held lock looks like a dead server
		timeout = min(timeout, time.Until(deadline)*9/10)
	}
	return b.adapter.acquire(ctx, key, strconv.FormatInt(max(timeout.Milliseconds(), 0), 10))
}

// acquire sends an acquire request to the adapter and waits for the reply. wait, if given, is how many
// milliseconds the library may wait for a held lock.
func (a *Adapter) acquire(ctx context.Context, key string, wait ...string) (lock.Lease, error) {
	l := &lease{adapter: a, worker: a.acquireWorker(), key: key}
	l.alive, l.cancel = context.WithCancelCause(context.Background())
	granted := a.send(l, append([]string{"acquire", strconv.Itoa(l.worker), key}, wait...)...)
	select {
	case r := <-granted:
		if r.status == "granted" {
			a.samples.fillTrace(ctx, r.number(0))
			l.token, l.ttl = uint64(r.number(1)), time.Duration(r.number(2))*time.Millisecond
			return l, nil
		}
		a.releaseWorker(l.worker)
		return nil, a.replyError(r, "locking "+key)
	case <-ctx.Done():
		go l.releaseLateGrant(granted)
		return nil, fmt.Errorf("locking %s with %s: %w", key, a.options.Name, context.Cause(ctx))
	case <-a.failed:
		return nil, a.Err()
	}
}

// releaseLateGrant waits for the reply to an acquire whose caller has given up, and releases the lock if it was
// granted.
func (l *lease) releaseLateGrant(granted <-chan reply) {
	select {
	case r := <-granted:
		if r.status == "granted" {
			_ = l.Unlock(context.Background())
		} else {
			l.adapter.releaseWorker(l.worker)
		}
	case <-l.adapter.failed:
	}
}

// replyError converts an unsuccessful reply into an error.
func (a *Adapter) replyError(r reply, op string) error {
	switch r.status {
	case "held":
		return lock.ErrHeld
	case "lost":
		return lock.ErrLost
	case "error":
	default:
		err := fmt.Errorf("replied %q while %s", r.status, op)
		a.fail(err)
		return a.Err()
	}
	class := lock.ErrorReply
	if len(r.args) > 0 {
		class = lock.Class(r.args[0])
	}
	// The protocol lets an adapter send the name of an exception, such as RedisTimeoutException.
	if strings.Contains(strings.ToLower(string(class)), "timeout") {
		class = lock.Timeout
	}
	return &lock.Error{Service: a.options.Name, Class: class, Err: fmt.Errorf("%s with %s: %s",
		op, a.options.Name, strings.Join(r.args, " "))}
}

// acquireWorker returns an idle worker. Many libraries tie a lock to a thread, so a worker
// holds one lock at a time.
func (a *Adapter) acquireWorker() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n := len(a.idle); n > 0 {
		worker := a.idle[n-1]
		a.idle = a.idle[:n-1]
		return worker
	}
	a.workers++
	return a.workers
}

func (a *Adapter) releaseWorker(worker int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.idle = append(a.idle, worker)
}

func (l *lease) Token() uint64          { return l.token }
func (l *lease) Alive() context.Context { return l.alive }

// LeaseTime is how long the library keeps the lock without renewing it; 0 means forever.
func (l *lease) LeaseTime() time.Duration { return l.ttl }

// Unlock releases the lock on the worker that acquired it. The release continues if ctx is
// done first.
func (l *lease) Unlock(ctx context.Context) error {
	a := l.adapter
	a.mu.Lock()
	if a.held[l.key] == l {
		delete(a.held, l.key)
	}
	a.mu.Unlock()
	defer l.cancel(nil)
	released := a.send(nil, "release", strconv.Itoa(l.worker), l.key)
	select {
	case r := <-released:
		a.releaseWorker(l.worker)
		if r.status == "released" {
			return nil
		}
		return a.replyError(r, "unlocking "+l.key)
	case <-ctx.Done():
		go func() {
			select {
			case <-released:
				a.releaseWorker(l.worker)
			case <-a.failed:
			}
		}()
		return fmt.Errorf("unlocking %s with %s: %w", l.key, a.options.Name, context.Cause(ctx))
	case <-a.failed:
		return a.Err()
	}
}

// Trace breaks down the latency of one acquisition. A field is 0 if it was not sampled.
type Trace struct {
	Call  time.Duration // the library call, timed inside the adapter
	IPC   time.Duration // round trip to the adapter
	Plain time.Duration // a plain SET NX PX through the same client, without a lock
}

type traceKey struct{}

// WithTrace returns a context that makes TryLock fill in t.
func WithTrace(ctx context.Context, t *Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, t)
}

func (s *samples) fillTrace(ctx context.Context, call int64) {
	if t, ok := ctx.Value(traceKey{}).(*Trace); ok {
		*t = Trace{Call: time.Duration(call), IPC: time.Duration(s.ipc.Swap(0)), Plain: time.Duration(s.plain.Swap(0))}
	}
}

// sample periodically times a plain write on a dedicated worker.
func (a *Adapter) sample() {
	worker := strconv.Itoa(a.acquireWorker())
	for a.sleep() {
		select {
		case r := <-a.send(nil, "plain", worker, a.options.SampleKey()):
			a.samples.plain.Store(r.number(0))
		case <-a.failed:
			return
		}
	}
}
