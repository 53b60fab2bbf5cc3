package analysis

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"lockcost/results/hlog"
	"lockcost/results/latency"
)

// Turn is one job of a run with hot keys. Its times count from the start of the measured window,
// and are negative in the warm-up.
type Turn struct {
	Key      int64 // from 1; 0 for a job with a key of its own
	Arrived  time.Duration
	Waited   time.Duration // when it was granted the key, or stopped waiting
	Ended    time.Duration
	Payments int32
	Result   TurnResult
}

// TurnResult is how a Turn ended.
type TurnResult uint8

// The results.
const (
	TurnDone    TurnResult = iota
	TurnFailed             // the job failed after it was granted the key
	TurnGaveUp             // the key was held until the acquire timeout
	TurnAborted            // an error ended the wait
)

func (t Turn) granted() bool { return t.Result == TurnDone || t.Result == TurnFailed }

// SetContention adds the counts and spans of hot keys to a round. timeout is the acquire timeout.
// Jobs of the warm-up hold keys and wait for them, but are not counted.
func SetContention(round *latency.Round, turns []Turn, keys int, window, timeout time.Duration) {
	q := queues{counts: latency.Contention{Keys: keys, WindowNS: int64(window)}, timeout: timeout}
	byKey := map[int64][]Turn{}
	for _, t := range turns {
		if t.Key > 0 {
			byKey[t.Key] = append(byKey[t.Key], t)
			q.count(t, window)
		} else if t.Arrived >= 0 {
			q.cold.add(t.Ended-t.Arrived, t.Result != TurnDone)
		}
	}
	for turns := range maps.Values(byKey) {
		q.observe(turns)
		q.replay(turns)
	}
	round.Contention = &q.counts
	for name, s := range map[latency.SpanName]*samples{
		latency.SpanKeyWait: &q.wait, latency.SpanKeyWaitFailed: &q.inVain, latency.SpanIdealWait: &q.ideal,
		latency.SpanHandOver: &q.handOver, latency.SpanColdJob: &q.cold,
	} {
		if s.Count() > 0 {
			span := hlog.Record(name, &s.Histogram, &s.Histogram)
			span.TimedOutNS = int64(s.timedOut)
			round.Spans[name] = span
		}
	}
}

// samples are durations, some of which may be only lower bounds.
type samples struct {
	hlog.Histogram
	timedOut time.Duration // the shortest of the lower bounds
}

func (s *samples) add(d time.Duration, lowerBound bool) {
	s.Record(int64(d))
	if lowerBound {
		s.timedOut = min(d, cmp.Or(s.timedOut, d))
	}
}

// queues collects the statistics of all hot keys.
type queues struct {
	counts                              latency.Contention
	timeout                             time.Duration
	wait, inVain, ideal, handOver, cold samples
}

func (q *queues) count(t Turn, window time.Duration) {
	c := &q.counts
	if t.Result == TurnDone && t.Ended >= 0 && t.Ended < window {
		c.Completed++
	}
	if t.Arrived < 0 {
		return
	}
	c.Jobs++
	c.Payments += int64(t.Payments)
	switch wait := t.Waited - t.Arrived; {
	case t.granted():
		c.Granted++
		c.ServiceNS += int64(t.Ended - t.Waited)
		q.wait.add(wait, false)
	case t.Result == TurnGaveUp:
		c.GaveUp++
		if q.timeout > 0 { // a poller stops early if it would sleep past the timeout
			q.wait.add(max(wait, q.timeout), true)
			q.inVain.add(max(wait, q.timeout), true)
		}
	case wait >= latency.MinWait:
		q.wait.add(wait, wait >= q.timeout)
		q.inVain.add(wait, wait >= q.timeout)
	}
}

// observe takes the jobs of one key. It records how long each hand-over from one job to the next took, and counts
// the jobs that waited and those that were overtaken by a later job.
func (q *queues) observe(turns []Turn) {
	slices.SortFunc(turns, func(a, b Turn) int { return cmp.Compare(a.Waited, b.Waited) })
	firstArrival := make([]time.Duration, len(turns)) // the earliest arrival among turns[i:]
	for i, first := len(turns)-1, time.Duration(math.MaxInt64); i >= 0; i-- {
		first = min(first, turns[i].Arrived)
		firstArrival[i] = first
	}
	// These variables describe the jobs that have been granted the key so far.
	released, lastArrival := time.Duration(math.MinInt64), time.Duration(math.MinInt64)
	for i, t := range turns {
		if t.Arrived >= 0 && (t.Arrived < released || t.Result == TurnGaveUp) {
			q.counts.Waiters++
			if lastArrival > t.Arrived {
				q.counts.Overtaken++
			}
		}
		if !t.granted() {
			continue
		}
		if t.Arrived >= 0 && firstArrival[i] < released {
			q.handOver.add(max(t.Waited-released, 0), false) // a grant may precede the reply to the release
		}
		released, lastArrival = t.Ended, max(lastArrival, t.Arrived)
	}
}

// replay simulates a FIFO queue for one key, and records the waits in q.ideal. It serves the jobs in the order of
// their arrival, each for as long as it really held the key. A job that never held the key is given the mean time.
func (q *queues) replay(turns []Turn) {
	slices.SortFunc(turns, func(a, b Turn) int { return cmp.Compare(a.Arrived, b.Arrived) })
	mean := time.Duration(q.counts.ServiceNS / max(q.counts.Granted, 1))
	free := turns[0].Arrived
	for _, t := range turns {
		wait, service := max(free-t.Arrived, 0), mean
		if t.granted() {
			service = t.Ended - t.Waited
		}
		if wait <= q.timeout {
			free = t.Arrived + wait + service
		}
		if t.Arrived >= 0 && q.timeout > 0 {
			q.ideal.add(min(wait, q.timeout), wait > q.timeout)
		}
	}
}
