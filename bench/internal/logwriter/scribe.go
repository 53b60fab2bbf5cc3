// Package logwriter writes the interval logs of runs in progress.
//
// Encoding a second's histograms takes some milliseconds. On the driver's CPU
// it would delay operations. So a separate process does it on the servers'
// CPUs, where it yields to the servers. Each order contains everything that is
// needed to go on with the log. If the process ends, another one repeats the
// order. If that fails too, the driver writes the log itself. So no measurement
// is lost.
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
	// writeTimeout is how long writing one second may take. Servers that use all of
	// their CPUs leave the process little time.
	writeTimeout = time.Minute
	// maxBacklog is how many seconds can wait to be written.
	maxBacklog = 600
)

// Writer writes the logs of runs. The program must pass
// Part to reexec.Main.
type Writer struct {
	mu      sync.Mutex // the logs of interleaved runs take turns
	process *reexec.Process
}

// New starts the process.
func New(ctx context.Context) (*Writer, error) {
	w := &Writer{}
	return w, w.start(ctx)
}

func (w *Writer) start(ctx context.Context) (err error) {
	w.process, err = reexec.Start(ctx, reexec.Options{
		Worker: partName, Config: struct{}{}, CPUs: placement.Current().Pin(), Policy: placement.Idle,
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

// do carries out an order, in the process or, if that fails, here.
func (w *Writer) do(req request) (end int64, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for range 2 {
		if w.process == nil {
			ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
			err = w.start(ctx)
			cancel()
		}
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
		err = w.process.Call(ctx, req, &end)
		cancel()
		if err == nil {
			return end, nil
		}
		_ = w.process.Close() // err already says what went wrong
		w.process = nil
	}
	return req.do()
}

// Log is the log of one run. Only one goroutine may use it. A nil Log can be
// ended.
type Log struct {
	writer  *Writer
	run     hlog.RunLog
	seconds chan hlog.Second
	done    chan struct{} // closed when all seconds are written
	failed  chan error    // the first failure
}

// Begin prepares the log of a run. run.Began and run.End may be unset.
func (w *Writer) Begin(run hlog.RunLog) (*Log, error) {
	if err := run.Open(); err != nil {
		return nil, err
	}
	return &Log{writer: w, run: run, failed: make(chan error, 1)}, nil
}

// Add passes a second on to be written soon. began is the start of the run's
// measured window. An error is about an earlier second.
func (l *Log) Add(windowStart time.Time, second hlog.Second) error {
	if l.seconds == nil {
		l.seconds, l.done = make(chan hlog.Second, maxBacklog), make(chan struct{})
		l.run.Start = windowStart
		go l.write(l.run)
	}
	select {
	case err := <-l.failed:
		return err
	case l.seconds <- second:
		return nil
	}
}

// write writes seconds until there are no more, or one fails.
func (l *Log) write(run hlog.RunLog) {
	defer close(l.done)
	var err error
	for second := range l.seconds {
		if err == nil {
			if run.End, err = l.writer.do(request{run, &second, len(l.seconds)}); err != nil {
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

// End waits until the whole run is written and synced to disk. It can be called
// again.
func (l *Log) End() error {
	if l == nil || l.seconds == nil {
		return nil
	}
	select {
	case <-l.done:
	default:
		close(l.seconds)
		<-l.done
	}
	select {
	case err := <-l.failed:
		return fmt.Errorf("the interval log is not whole: %w", err)
	default:
		return nil
	}
}
