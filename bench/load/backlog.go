package load

import (
	"sync/atomic"
	"time"
)

// minBacklogLag is the shortest driver stall that causes a backlog.
const minBacklogLag = time.Millisecond

// backlog detects bursts caused by the driver itself. After a driver stall, all overdue
// operations start at once, which would make the server look slow. They are excluded, as
// are all others until the server has had time to absorb the burst.
//
// The decision depends only on what happened before an operation started, so it is not biased against
// slow operations. An operation that also waited for a worker is judged in collector.add, once the
// driver's part of its delay is known.
type backlog struct {
	minLag time.Duration // the shortest lag that means a backlog
	until  atomic.Int64  // when the backlog ends, since the start of the run
}

// newBacklog chooses minLag so that a single overdue operation is not a burst.
func newBacklog(p Plan) backlog {
	return backlog{minLag: max(minBacklogLag, time.Duration(2/p.shardRate()*float64(time.Second)))}
}

// includes reports whether an operation that starts now with this lag belongs to the
// backlog. A stall extends the backlog by its own length, which is enough for a server at
// up to 50 % utilization.
func (b *backlog) includes(now, lag time.Duration) bool {
	if lag < b.minLag {
		return int64(now) < b.until.Load()
	}
	for until := b.until.Load(); until < int64(now+lag); until = b.until.Load() {
		if b.until.CompareAndSwap(until, int64(now+lag)) {
			break
		}
	}
	return true
}
