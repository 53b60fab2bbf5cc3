// Package logwriter writes the interval logs of runs in progress.
//
// Encoding a second of one path takes about 5 ms and allocates 7 MB.
// For five paths on the driver's one CPU that would move the P99, so a helper process does it,
// at idle priority on the servers' CPUs. Requests are self-contained and idempotent: if the
// process dies, the driver executes that request itself, and starts a new one for the next.
//
// The log of a short run needs no process. The driver writes it when the run has ended.
package logwriter

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockcost/env/placement"
	"lockcost/env/reexec"
	"lockcost/results/hlog"
)

const (
	// writeTimeout is generous because busy servers leave the process little CPU time.
	writeTimeout = time.Minute
	// maxBacklog is how many intervals can be queued before Add blocks.
	maxBacklog = 600
)

// Writer writes interval logs during their runs; a nil Writer writes each when it ends. The
// program must pass Worker to reexec.Main.
type Writer struct {
	mu      sync.Mutex // serializes the logs of interleaved runs
	process *reexec.Process
}

// New starts the process.
func New(ctx context.Context) (*Writer, error) {
	w := &Writer{}
	return w, w.start(ctx)
}

func (w *Writer) start(ctx context.Context) (err error) {
	w.process, err = reexec.Start(ctx, reexec.Options{
		Worker: workerName, Config: struct{}{}, CPUs: placement.Current().Pin(), Policy: placement.Idle,
	}, nil)
	return err
}

// Close ends the process, if there is one. End every Log first.
func (w *Writer) Close() error {
	if w == nil || w.process == nil {
		return nil
	}
	return w.process.Close()
}

// do executes a request in the helper process, falling back to this one.
func (w *Writer) do(req request) (end int64, err error) {
	if w == nil {
		return req.do()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	if w.process != nil || w.start(ctx) == nil {
		if w.process.Call(ctx, req, &end) == nil {
			return end, nil
		}
		_ = w.process.Close() // it has already failed
		w.process = nil
	}
	return req.do()
}

// Log is the log of one run. It is not safe for concurrent use. End may be called on a nil
// Log.
type Log struct {
	writer  *Writer
	run     hlog.RunLog
	entries chan hlog.Entry
	done    chan struct{} // closed when all entries are written
	failed  chan error    // the first failure
}

// Begin prepares the log of a run. run.Start and run.End may be unset.
func (w *Writer) Begin(run hlog.RunLog) (*Log, error) {
	if err := run.Open(); err != nil {
		return nil, err
	}
	return &Log{writer: w, run: run, failed: make(chan error, 1)}, nil
}

// Add queues an interval for writing. An error refers to an earlier interval.
func (l *Log) Add(windowStart time.Time, entry hlog.Entry) error {
	if l.entries == nil {
		l.entries = make(chan hlog.Entry, maxBacklog)
		l.done = make(chan struct{})
		l.run.Start = windowStart
		if l.writer != nil {
			go l.write(l.run)
		}
	}
	select {
	case err := <-l.failed:
		return err
	case l.entries <- entry:
		return nil
	}
}

// write writes entries until there are no more, or one fails.
func (l *Log) write(run hlog.RunLog) {
	defer close(l.done)
	var err error
	for entry := range l.entries {
		if err == nil {
			if run.End, err = l.writer.do(request{run, &entry, len(l.entries)}); err != nil {
				l.failed <- err
			}
		}
	}
	if err == nil {
		if _, err = l.writer.do(request{Log: run}); err != nil {
			l.failed <- err
		}
	}
}

// End waits until the run is written and fsynced. It is idempotent.
func (l *Log) End() error {
	if l == nil || l.entries == nil {
		return nil
	}
	select {
	case <-l.done:
	default:
		close(l.entries)
		if l.writer == nil {
			l.write(l.run)
		}
		<-l.done
	}
	select {
	case err := <-l.failed:
		return fmt.Errorf("the interval log is incomplete: %w", err)
	default:
		return nil
	}
}
