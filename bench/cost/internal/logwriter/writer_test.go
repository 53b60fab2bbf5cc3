package logwriter

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/hlog"
)

func TestMain(m *testing.M) {
	reexec.Main(Worker())
	os.Exit(m.Run())
}

func begin(t *testing.T, dir string) *Log {
	t.Helper()
	w, err := New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = w.Close() })
	l, err := w.Begin(hlog.RunLog{Dir: dir, File: "setnx.hlog"})
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// add logs an interval with ten operations.
func add(t *testing.T, l *Log, second int) error {
	t.Helper()
	samples := hlog.PackSamples(
		map[results.SpanName][]int64{results.SpanJob: slices.Repeat([]int64{int64(second+1) * 1000}, 10)})
	return l.Add(time.Unix(1e9, 0), hlog.Entry{Start: time.Duration(second) * time.Second, Length: time.Second,
		Samples: samples})
}

// count returns the number of logged operations and their maximum latency.
func count(t *testing.T, dir string) (int64, int64) {
	t.Helper()
	intervals, err := hlog.Read(results.Path{Path: "setnx"}, dir)
	if err != nil {
		return 0, 0
	}
	pooled := hlog.Pool(intervals, func(hlog.Interval) bool { return true })
	return pooled.Count(), pooled.Max()
}

// await waits until n operations are logged.
func await(t *testing.T, dir string, n int64) {
	t.Helper()
	envtest.Eventually(t, "the intervals are written", func() error {
		if got, _ := count(t, dir); got != n {
			return fmt.Errorf("%d operations are logged, want %d", got, n)
		}
		return nil
	})
}

// killChild kills the helper process.
func killChild(t *testing.T) {
	t.Helper()
	out, err := exec.Command("pgrep", "-P", strconv.Itoa(os.Getpid()), "-f", "^lockcost "+workerName).Output()
	if err != nil {
		t.Fatalf("looking for the process: %v", err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

// The log is readable during the run, and killing the writer neither loses nor duplicates
// an interval.
func TestWriter_ProcessKilled(t *testing.T) {
	dir := t.TempDir()
	l := begin(t, dir)
	for second := range 100 {
		if second%25 == 10 {
			await(t, dir, int64(second)*10)
			killChild(t)
		}
		if err := add(t, l, second); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(l.End(), l.End()); err != nil {
		t.Fatal(err)
	}
	if n, longest := count(t, dir); n != 1000 || longest != 100_000 {
		t.Errorf("%d operations up to %d ns, want 1000 up to 100,000", n, longest)
	}
}

func TestWriter_WriteError(t *testing.T) {
	dir := t.TempDir()
	l := begin(t, dir)
	if err := os.Mkdir(filepath.Join(dir, "setnx.hlog"), 0o755); err != nil {
		t.Fatal(err)
	}
	var err error
	for second := 0; err == nil && second < 10_000; second++ {
		err = add(t, l, second)
		time.Sleep(time.Millisecond)
	}
	if err == nil || !strings.Contains(err.Error(), "setnx.hlog") {
		t.Errorf("got %v, want an error that names the file", err)
	}
	if err := l.End(); err != nil {
		t.Errorf("End() = %v, want nil after Add has returned the error", err)
	}
}
