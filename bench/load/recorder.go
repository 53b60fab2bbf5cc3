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
	warmup    time.Duration
	spans     []span

	queued, lateByDriver, excluded int64
}

// Indexes into recorder.spans. The stages of the plan follow.
const (
	ofAcquire = iota
	ofJob
	ofAcquireIntended
	ofJobIntended
	ofLag
	ofQueueing
	ofPoolWait
	ofRefused
	ofFailed
	ofExcluded
	ofStages
)

func newRecorder(job int, plan Plan, began time.Time) *recorder {
	r := &recorder{
		warmup:    plan.Warmup,
		recording: Recording{Began: began, Refused: map[string]int64{}, Failed: map[string]int64{}},
		interval: Interval{
			Job: job, Began: began,
			Samples: map[results.SpanName][]int64{}, Refused: map[string]int64{}, Failed: map[string]int64{},
		},
	}
	names := []results.SpanName{
		ofAcquire: results.SpanAcquire, ofJob: results.SpanJob,
		ofAcquireIntended: results.SpanAcquireIntended, ofJobIntended: results.SpanJobIntended,
		ofLag: results.SpanLag, ofQueueing: results.SpanQueueing, ofPoolWait: results.SpanPoolWait,
		ofRefused: results.SpanRefused, ofFailed: results.SpanFailed, ofExcluded: results.SpanExcluded,
	}
	for _, name := range append(names, plan.Stages...) {
		r.spans = append(r.spans, span{name: name, all: hlog.NewHistogram(), shortest: hlog.NewHistogram()})
	}
	return r
}

func (r *recorder) beginInterval(start, length time.Duration) {
	in := &r.interval
	in.Start, in.Length = start, length
	in.Completed, in.Expired = 0, 0
	clear(in.Refused)
	clear(in.Failed)
	clear(in.Samples)
	for i := range r.spans {
		s := &r.spans[i]
		s.samples, s.shorter = s.samples[:0], s.shorter[:0]
	}
}

// endInterval adds the interval's samples to the histograms. It reports its work to step.
func (r *recorder) endInterval(step func(samples int)) Interval {
	for _, s := range r.spans {
		if len(s.samples) == 0 {
			continue
		}
		r.interval.Samples[s.name] = s.samples
		if s.all.Count() == 0 {
			step(stepSamples) // the first sample allocates the histograms
		}
		for i, ns := range s.samples {
			s.all.Record(ns)
			s.shortest.Record(s.shorter[i])
			step(1)
		}
	}
	return r.interval
}

func (r *recorder) add(s sample, lag, queueing time.Duration, pauses []pause) {
	r.count(s, queueing)
	r.addIntended(s)
	if s.expired {
		if !s.excluded {
			r.spans[ofAcquire].addTimeout(s.begun - s.due)
			r.spans[ofJob].addTimeout(s.begun - s.due)
		}
		return
	}
	if queueing > 0 {
		r.spans[ofQueueing].add(queueing, 0)
	}
	if lag > 0 || queueing == 0 {
		r.spans[ofLag].add(lag, 0)
	}
	r.spans[ofPoolWait].add(s.poolWait, 0)

	latency := queueing + s.done - s.begun
	switch {
	case s.excluded:
		r.excluded++
		r.spans[ofExcluded].add(latency, 0)
	case s.outcome == Refused:
		r.spans[ofRefused].add(latency, 0)
	case s.outcome == Failed:
		r.spans[ofFailed].add(latency, 0)
		r.addStages(s, queueing, pauses) // the acquire may have succeeded
	case s.outcome == TimedOut:
		r.addTimedOut(s, latency)
		r.addStages(s, queueing, pauses)
	default:
		unseen := blind(pauses, s.begun, s.done)
		r.spans[ofJob].add(latency, unseen)
		r.spans[ofJob].noteStall(s.due-r.warmup, latency, unseen)
		r.addStages(s, queueing, pauses)
	}
}

func (r *recorder) count(s sample, queueing time.Duration) {
	all, in := &r.recording, &r.interval
	all.Offered++
	switch {
	case queueing > 0:
		r.queued++
	case s.late != onTime:
		r.lateByDriver++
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
		in.Refused[s.kind]++
	case Failed, TimedOut:
		all.Failed[s.kind]++
		in.Failed[s.kind]++
	default:
		all.Done++
	}
}

// addIntended records the latencies from the intended start time, whoever caused them.
func (r *recorder) addIntended(s sample) {
	timed := s.outcome == Done || s.outcome == TimedOut
	if timed {
		r.spans[ofJobIntended].add(s.done-s.due, 0)
	}
	if timed || s.ends[0] > 0 {
		r.spans[ofAcquireIntended].add(cmp.Or(s.ends[0], s.done)-s.due, 0)
	}
}

func (r *recorder) addTimedOut(s sample, latency time.Duration) {
	r.spans[ofFailed].add(latency, 0)
	r.spans[ofJob].addTimeout(latency)
	r.spans[ofJob].noteStall(s.due-r.warmup, latency, 0)
	if s.stages[0] != notReached {
		return
	}
	r.spans[ofAcquire].addTimeout(latency)
	r.spans[ofAcquire].noteStall(s.due-r.warmup, latency, 0)
	if len(r.spans) > ofStages {
		r.spans[ofStages].addTimeout(s.done - s.begun)
	}
}

func (r *recorder) addStages(s sample, queueing time.Duration, pauses []pause) {
	for i := range r.spans[ofStages:] {
		if s.stages[i] == notReached {
			continue
		}
		end := cmp.Or(s.ends[i], s.ends[0]) // a stage without an end is part of the first
		unseen := blind(pauses, end-s.stages[i], end)
		r.spans[ofStages+i].add(s.stages[i], unseen)
		if i == 0 {
			r.spans[ofAcquire].add(queueing+s.stages[i], unseen)
			r.spans[ofAcquire].noteStall(s.due-r.warmup, queueing+s.stages[i], unseen)
		}
	}
}

// finish returns the recording. in has what all jobs of the schedule share.
func (r *recorder) finish(in results.Instrument) *Recording {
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
	in.Queued, in.LateByDriver, in.Excluded = r.queued, r.lateByDriver, r.excluded
	out.Instrument = in
	return out
}
