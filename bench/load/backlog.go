package load

import (
	"sync/atomic"
	"time"
)

// minBacklogLag is the shortest driver stall that causes a backlog.
const minBacklogLag = time.Millisecond

// backlog detects bursts caused by the driver itself. After a driver stall, all overdue operations start at
// once, which would make the server look slow. So they are excluded from the latencies, as are the operations
// that follow until the server has had time to absorb the burst.
//
// The decision depends only on what happened before an operation started, so it is not biased against slow
// operations. For an operation that also waited for a worker, collector.add decides instead, once it knows how
// much of the delay the driver caused.
type backlog struct {
	minLag time.Duration // the shortest lag that means a backlog
	until  atomic.Int64  // when the backlog ends, since the start of the run
}

// newBacklog returns a backlog whose minLag is at least two gaps between arrivals, so that a single overdue
// operation does not count as a burst.
func newBacklog(p Plan) backlog {
	return backlog{minLag: max(minBacklogLag, time.Duration(2/p.ownRate()*float64(time.Second)))}
}

// includes reports whether an operation that starts now with this lag belongs to the backlog. A lag of at least
// minLag makes the backlog last until now+lag. That is enough time for a server at up to 50 % utilization to
// catch up.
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
