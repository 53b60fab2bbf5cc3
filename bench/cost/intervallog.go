package cost

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/results/hlog"
)

const (
	// maxUnlogged is the longest window whose logs are written only when it has ended.
	maxUnlogged = 5 * time.Second
	// maxBacklog is how many intervals of each path can wait for the disk before add blocks.
	maxBacklog = 60
	// logPause leaves the driver's CPU to the operations between two steps of writing.
	logPause = 200 * time.Microsecond
)

// logWriter writes the interval logs of one schedule on a goroutine. A nil logWriter writes nothing.
type logWriter struct {
	logs    []hlog.RunLog // by path; they belong to the goroutine
	totals  []hlog.Counts // by path
	live    bool          // the goroutine starts with the first interval, and not after the last
	start   sync.Once
	entries chan logEntry
	done    chan struct{} // closed when the goroutine has ended
	err     error         // why it has
}

type logEntry struct {
	hlog.Entry
	path        int
	windowStart time.Time
}

// openLogs returns nil if the schedule has no logs.
func openLogs(s Schedule) (*logWriter, error) {
	if s.LogDir == "" {
		return nil, nil
	}
	w := &logWriter{
		totals: make([]hlog.Counts, len(s.Paths)), live: s.Duration*time.Duration(len(s.Paths)) > maxUnlogged,
		entries: make(chan logEntry, maxBacklog*len(s.Paths)), done: make(chan struct{}),
	}
	for _, path := range s.Paths {
		log := hlog.RunLog{Dir: s.LogDir, File: toPath(path).FileName(), Round: s.Round, Conditions: s.Conditions}
		if err := log.Open(); err != nil {
			return nil, err
		}
		log.Pause = w.pause
		w.logs = append(w.logs, log)
	}
	return w, nil
}

// pause does not wait if the writer has fallen behind.
func (w *logWriter) pause() {
	if w.live && len(w.entries) <= len(w.logs) {
		time.Sleep(logPause)
	}
}

// add queues an interval. An error refers to an earlier one.
func (w *logWriter) add(in load.Interval) error {
	if w == nil || w.totals[in.Job].Offered+in.Completed+in.Expired == 0 && in.Length == 0 {
		return nil
	}
	total := &w.totals[in.Job]
	total.Offered += in.Completed + in.Expired
	total.Expired += in.Expired
	total.TimedOut += in.TimedOut
	total.Held += in.Refused[kindHeld]
	total.Unreplicated += in.Refused[kindUnreplicated]
	failed := map[string]int64{} // the goroutine may still use the previous map
	maps.Copy(failed, total.Errors)
	for kind, n := range in.Failed {
		failed[kind] += n
	}
	total.Errors = failed
	entry := hlog.Entry{Start: in.Start, Length: in.Length, Counts: *total, Samples: map[results.SpanName][]int64{}}
	for name, samples := range in.Samples {
		entry.Samples[name] = slices.Clone(samples)
	}
	if w.live {
		w.start.Do(func() { go w.write() })
	}
	select {
	case <-w.done:
		return w.err
	case w.entries <- logEntry{entry, in.Job, in.WindowStart}:
		return nil
	}
}

// write writes entries until there are no more, or one fails.
func (w *logWriter) write() {
	defer close(w.done)
	for e := range w.entries {
		log := &w.logs[e.path]
		log.Start = e.windowStart
		if err := log.Write(e.Entry); err != nil {
			w.err = fmt.Errorf("the interval log is incomplete: %w", err)
			return
		}
	}
}

// close waits until all intervals are written and fsynced.
func (w *logWriter) close() error {
	if w == nil {
		return nil
	}
	close(w.entries)
	w.start.Do(w.write)
	<-w.done
	for _, log := range w.logs {
		if w.err == nil && !log.Start.IsZero() {
			w.err = log.Sync()
		}
	}
	return w.err
}
