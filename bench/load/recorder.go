package load

import (
	"cmp"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

// recorder sorts the samples of one job into spans.
type recorder struct {
	recording Recording
	interval  Interval
	spans     []span

	queued, excluded int64
}

// These are the indexes into recorder.spans. The spans for Plan.Stages begin at spanStages.
const (
	spanAcquire = iota
	spanJob
	spanAcquireIntended
	spanJobIntended
	spanLag
	spanQueueing
	spanPoolWait
	spanRefused
	spanFailed
	spanExcluded
	spanStages
)

func newRecorder(job int, plan Plan, start time.Time) *recorder {
	r := &recorder{
		recording: Recording{WindowStart: start, Refused: map[string]int64{}, Failed: map[string]int64{}},
		interval:  Interval{Job: job, WindowStart: start, Samples: map[results.SpanName][]int64{}},
	}
	names := []results.SpanName{
		spanAcquire: results.SpanAcquire, spanJob: results.SpanJob,
		spanAcquireIntended: results.SpanAcquireIntended, spanJobIntended: results.SpanJobIntended,
		spanLag: results.SpanLag, spanQueueing: results.SpanQueueing, spanPoolWait: results.SpanPoolWait,
		spanRefused: results.SpanRefused, spanFailed: results.SpanFailed, spanExcluded: results.SpanExcluded,
	}
	for _, name := range append(names, plan.Stages...) {
		r.spans = append(r.spans, span{name: name, all: hlog.NewHistogram(), allAdjusted: hlog.NewHistogram()})
	}
	return r
}

func (r *recorder) beginInterval(start, length time.Duration) {
	in := &r.interval
	in.Start, in.Length = start, length
	in.Completed, in.Expired = 0, 0
	clear(in.Samples)
	for i := range r.spans {
		s := &r.spans[i]
		s.samples, s.adjusted = s.samples[:0], s.adjusted[:0]
	}
}

// endInterval adds the interval's samples to the histograms, and returns the interval. It calls step as it
// proceeds, so that the caller can yield the CPU (see collector.step).
func (r *recorder) endInterval(step func(samples int)) Interval {
	for _, s := range r.spans {
		if len(s.samples) == 0 {
			continue
		}
		r.interval.Samples[s.name] = s.samples
		if s.all.Count() == 0 {
			// The first sample allocates the histograms, which is counted as a whole step of work.
			step(stepSamples)
		}
		for i, ns := range s.samples {
			s.all.Record(ns)
			s.allAdjusted.Record(s.adjusted[i])
			step(1)
		}
	}
	return r.interval
}

func (r *recorder) add(s sample, lag, queueing time.Duration, stalls []driverStall) {
	r.count(s, queueing)
	r.addIntended(s)
	if s.expired {
		if !s.excluded {
			r.spans[spanAcquire].addTimeout(s.started - s.intended)
			r.spans[spanJob].addTimeout(s.started - s.intended)
		}
		return
	}
	if queueing > 0 {
		r.spans[spanQueueing].add(queueing, 0)
	}
	if lag > 0 || queueing == 0 {
		r.spans[spanLag].add(lag, 0)
	}
	r.spans[spanPoolWait].add(s.poolWait, 0)

	latency := queueing + s.done - s.started
	switch {
	case s.excluded:
		r.excluded++
		r.spans[spanExcluded].add(latency, 0)
	case s.outcome == Refused:
		r.spans[spanRefused].add(latency, 0)
	case s.outcome == Failed:
		r.spans[spanFailed].add(latency, 0)
		r.addStages(s, queueing, stalls) // the acquire may have succeeded
	case s.outcome == TimedOut:
		r.addTimedOut(s, latency)
		r.addStages(s, queueing, stalls)
	default:
		r.spans[spanJob].add(latency, stallOverlap(stalls, s.started, s.done))
		r.addStages(s, queueing, stalls)
	}
}

func (r *recorder) count(s sample, queueing time.Duration) {
	all := &r.recording
	in := &r.interval
	all.Offered++
	if queueing > 0 {
		r.queued++
	}
	if s.expired {
		all.Expired++
		in.Expired++
		return
	}
	all.Completed++
	in.Completed++
	switch s.outcome {
	case Refused:
		all.Refused[s.kind]++
	case Failed, TimedOut:
		all.Failed[s.kind]++
		if s.outcome == TimedOut {
			all.TimedOut++
		}
		if s.stages[0] != notReached {
			all.FailedLate++
			if s.outcome == TimedOut {
				all.TimedOutLate++
			}
		}
	default:
		all.Done++
	}
}

// addIntended records the latencies counted from the intended start time, which include both lag and queueing.
func (r *recorder) addIntended(s sample) {
	timed := s.outcome == Done || s.outcome == TimedOut
	if timed {
		r.spans[spanJobIntended].add(s.done-s.intended, 0)
	}
	if timed || s.ends[0] > 0 {
		r.spans[spanAcquireIntended].add(cmp.Or(s.ends[0], s.done)-s.intended, 0)
	}
}

func (r *recorder) addTimedOut(s sample, latency time.Duration) {
	r.spans[spanFailed].add(latency, 0)
	r.spans[spanJob].addTimeout(latency)
	if s.stages[0] != notReached {
		return
	}
	r.spans[spanAcquire].addTimeout(latency)
	if len(r.spans) > spanStages {
		r.spans[spanStages].addTimeout(s.done - s.started)
	}
}

func (r *recorder) addStages(s sample, queueing time.Duration, stalls []driverStall) {
	for i := range r.spans[spanStages:] {
		if s.stages[i] == notReached {
			continue
		}
		// A stage set with Op.Record has no end time. It is nested in the first stage, so use that stage's end.
		end := cmp.Or(s.ends[i], s.ends[0])
		stalled := stallOverlap(stalls, end-s.stages[i], end)
		r.spans[spanStages+i].add(s.stages[i], stalled)
		if i == 0 {
			r.spans[spanAcquire].add(queueing+s.stages[i], stalled)
		}
	}
}

// finish returns the job's recording. The argument holds the statistics that all jobs of the schedule share.
func (r *recorder) finish(in results.DriverStats) *Recording {
	out := &r.recording
	out.Spans = map[results.SpanName]*hlog.Histogram{}
	out.Recorded = map[results.SpanName]results.Span{}
	for _, s := range r.spans {
		in.Overflow += s.all.Overflow()
		if s.all.Count() > 0 {
			out.Spans[s.name] = s.all
			out.Recorded[s.name] = s.record()
		}
	}
	in.Queued = r.queued
	in.Excluded = r.excluded
	out.Stats = in
	return out
}
