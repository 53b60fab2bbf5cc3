package load

import (
	"sync/atomic"
	"time"
)

// minBacklogLag is the shortest standstill of the driver that causes a
// backlog.
const minBacklogLag = time.Millisecond

// backlog finds bursts that only the driver caused. After a standstill, all
// operations that were due meanwhile start at once. Nobody asked for that load,
// and it would make the server look slow. So these operations are set aside,
// and so are all others until the server has had time to work off the burst.
//
// This decision uses only times that are known before an operation starts. So
// slow and fast operations are set aside alike.
type backlog struct {
	minLag time.Duration // the shortest lag that means a backlog
	until  atomic.Int64  // when the backlog ends, since the start of the run
}

// newBacklog sets the standstill so that one overdue operation alone is no
// burst, however long it waited.
func newBacklog(p Plan) backlog {
	return backlog{minLag: max(minBacklogLag, time.Duration(2/p.shardRate()*float64(time.Second)))}
}

// includes tells whether an operation that starts now, with this lag, belongs to
// the backlog. A lag that shows a standstill also extends the backlog by its own
// length. That is long enough: a server that keeps up is at most half busy, so
// it works off the burst in the time that the standstill lasted.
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
