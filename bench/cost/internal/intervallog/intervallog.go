// Package intervallog writes the latencies of each second of a schedule to disk, without disturbing
// the load.
package intervallog

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"lockcost/bench/load"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

const (
	// maxUnlogged is the longest measured window for which writing the logs is put off until the window has
	// ended.
	maxUnlogged = 5 * time.Second
	// maxBacklog is how many intervals of each path can wait for the disk before Add blocks.
	maxBacklog = 60
	// logPause is how long the writer sleeps between two steps of writing, to leave the driver's CPU to the
	// operations.
	logPause = 200 * time.Microsecond
)

// Writer writes the interval logs of one schedule on a goroutine. A nil Writer writes nothing.
type Writer struct {
	logs    []hlog.RunLog // one for each path; only the writing goroutine uses them until it ends
	live    bool          // write during the run; if false, Close writes everything
	start   sync.Once
	entries chan entry
	done    chan struct{} // closed when the goroutine has ended
	err     error         // the error that ended the goroutine, if any
}

type entry struct {
	hlog.Entry
	path        int
	windowStart time.Time
}

// Open returns a Writer with a log in dir for each path, or nil if dir is "". window is the measured time of
// all paths together.
func Open(dir string, entries []latency.Entry, round int, window time.Duration) (*Writer, error) {
	if dir == "" {
		return nil, nil
	}
	w := &Writer{
		live:    window > maxUnlogged,
		entries: make(chan entry, maxBacklog*len(entries)), done: make(chan struct{}),
	}
	for _, entry := range entries {
		log := hlog.RunLog{Dir: dir, File: entry.FileName(), Round: round, Conditions: entry.Conditions}
		if err := log.Open(); err != nil {
			return nil, err
		}
		log.Pause = w.pause
		w.logs = append(w.logs, log)
	}
	return w, nil
}

// pause sleeps for logPause while the load is running, unless the writer has fallen behind.
func (w *Writer) pause() {
	if w.live && len(w.entries) <= len(w.logs) {
		time.Sleep(logPause)
	}
}

// Add queues an interval for writing. If it returns an error, writing an earlier interval has failed.
func (w *Writer) Add(in load.Interval) error {
	if w == nil || in.Completed+in.Expired == 0 && in.Length == 0 {
		return nil
	}
	next := hlog.Entry{Start: in.Start, Length: in.Length, Samples: map[latency.SpanName][]int64{}}
	for name, samples := range in.Samples {
		next.Samples[name] = slices.Clone(samples)
	}
	if w.live {
		w.start.Do(func() { go w.write() })
	}
	select {
	case <-w.done:
		return w.err
	case w.entries <- entry{next, in.Job, in.WindowStart}:
		return nil
	}
}

// write writes entries until there are no more, or one fails.
func (w *Writer) write() {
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

// Close waits until all intervals are written and fsynced.
func (w *Writer) Close() error {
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
