package intervallog

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env/envtest"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

func mustOpenLogs(t *testing.T, dir string, window time.Duration) *Writer {
	t.Helper()
	w, err := Open(dir, []latency.Entry{{Path: "setnx"}}, 0, window)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

// addSecond logs ten operations, and then reuses their samples as the load generator does.
func addSecond(w *Writer, second int) error {
	samples := slices.Repeat([]int64{int64(second+1) * 1000}, 10)
	defer clear(samples)
	return w.Add(load.Interval{
		WindowStart: time.Unix(1e9, 0), Start: time.Duration(second) * time.Second, Length: time.Second,
		Completed: 10, Samples: map[latency.SpanName][]int64{latency.SpanJob: samples},
	})
}

// Only the log of a long window is written while the load runs.
func TestWriter_WritesEveryInterval(t *testing.T) {
	for _, seconds := range []int{5, 2 * maxBacklog} {
		dir, window := t.TempDir(), time.Duration(seconds)*time.Second
		w := mustOpenLogs(t, dir, window)
		for second := range seconds {
			if err := addSecond(w, second); err != nil {
				t.Fatal(err)
			}
		}
		// The long window has overfilled the backlog, so some of it must be written by now.
		if _, err := hlog.Read(latency.Entry{Path: "setnx"}, dir); (err == nil) != (window > maxUnlogged) {
			t.Errorf("reading the log during a window of %v: got error %v", window, err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		intervals, err := hlog.Read(latency.Entry{Path: "setnx"}, dir)
		h := hlog.Pool(intervals, func(hlog.Interval) bool { return true })
		if n := int64(seconds); err != nil || h.Count() != 10*n || h.Span().MinNS != 1000 || h.Span().MaxNS != 1000*n {
			t.Errorf("got %d operations of %d to %d ns, %v; want %d of 1000 to %d",
				h.Count(), h.Span().MinNS, h.Span().MaxNS, err, 10*n, 1000*n)
		}
	}
}

func TestWriter_WriteError(t *testing.T) {
	dir := t.TempDir()
	w := mustOpenLogs(t, dir, time.Hour)
	if err := os.Mkdir(filepath.Join(dir, "setnx.hlog"), 0o755); err != nil {
		t.Fatal(err)
	}
	envtest.Eventually(t, "add fails", func() error {
		if addSecond(w, 0) == nil {
			return errors.New("no error yet")
		}
		return nil
	})
	if err := w.Close(); err == nil || !strings.Contains(err.Error(), "setnx.hlog") {
		t.Errorf("Close() = %v, want an error that names the file", err)
	}
}
