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
	// patience is how long writing one second may take. Servers that use all of
	// their CPUs leave the process little time.
	patience = time.Minute
	// mostBehind is how many seconds can wait to be written.
	mostBehind = 600
)

// Scribe writes the logs of runs. The program must pass
// Part to reexec.Main.
type Scribe struct {
	mu      sync.Mutex // the logs of interleaved runs take turns
	process *reexec.Process
}

// New starts the process.
func New(ctx context.Context) (*Scribe, error) {
	s := &Scribe{}
	return s, s.start(ctx)
}

func (s *Scribe) start(ctx context.Context) (err error) {
	s.process, err = reexec.Start(ctx, reexec.Options{
		Part: partName, Config: struct{}{}, CPUs: placement.Current().Pin(), Policy: placement.Yielding,
	}, nil)
	return err
}

// Close ends the process, if there is one. End every Log first.
func (s *Scribe) Close() error {
	if s == nil || s.process == nil {
		return nil
	}
	return s.process.Close()
}

// do carries out an order, in the process or, if that fails, here.
func (s *Scribe) do(o order) (end int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for range 2 {
		if s.process == nil {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			err = s.start(ctx)
			cancel()
		}
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		err = s.process.Call(ctx, o, &end)
		cancel()
		if err == nil {
			return end, nil
		}
		_ = s.process.Close() // err already says what went wrong
		s.process = nil
	}
	return o.do()
}

// Log is the log of one run. Only one goroutine may use it. A nil Log can be
// ended.
type Log struct {
	scribe  *Scribe
	opened  hlog.RunLog
	seconds chan hlog.Second
	ended   chan struct{} // closed when all seconds are written
	failed  chan error    // the first failure
}

// Begin prepares the log of a run. run.Began and run.End may be unset.
func (s *Scribe) Begin(run hlog.RunLog) (*Log, error) {
	if err := run.Open(); err != nil {
		return nil, err
	}
	return &Log{scribe: s, opened: run, failed: make(chan error, 1)}, nil
}

// Add passes a second on to be written soon. began is the start of the run's
// measured window. An error is about an earlier second.
func (l *Log) Add(began time.Time, second hlog.Second) error {
	if l.seconds == nil {
		l.seconds, l.ended = make(chan hlog.Second, mostBehind), make(chan struct{})
		l.opened.Began = began
		go l.write(l.opened)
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
	defer close(l.ended)
	var err error
	for second := range l.seconds {
		if err == nil {
			if run.End, err = l.scribe.do(order{run, &second, len(l.seconds)}); err != nil {
				l.failed <- err
			}
		}
	}
	if err == nil {
		if _, err = l.scribe.do(order{Log: run}); err != nil {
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
	case <-l.ended:
	default:
		close(l.seconds)
		<-l.ended
	}
	select {
	case err := <-l.failed:
		return fmt.Errorf("the interval log is not whole: %w", err)
	default:
		return nil
	}
}
