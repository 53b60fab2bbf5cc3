package hlog

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"
	"github.com/google/go-cmp/cmp"

	"lockcost/results"
	"lockcost/results/latency"
)

// logStart has sub-millisecond digits.
var logStart = time.Date(2026, 9, 21, 10, 30, 59, 123_456_789, time.UTC)

// writeSecond appends one second.
func writeSecond(t testing.TB, l *RunLog, start time.Duration, samples map[latency.SpanName][]int64) {
	t.Helper()
	if err := l.Write(Entry{Start: start, Length: time.Second, Samples: samples}); err != nil {
		t.Fatal(err)
	}
}

// writeTestLog writes two runs of two seconds each, the second with a replica RTT.
func writeTestLog(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	for run, rttNS := range []int64{0, int64(time.Millisecond)} {
		e := latency.Entry{Path: "setnx-wait", Conditions: replicaAt(rttNS)}
		l := RunLog{Dir: dir, File: e.FileName(), Round: run, Conditions: e.Conditions,
			Start: logStart.Add(time.Duration(run) * 10 * time.Second)}
		if err := l.Open(); err != nil {
			t.Fatal(err)
		}
		for second := range 2 {
			writeSecond(t, &l, time.Duration(second)*time.Second, map[latency.SpanName][]int64{
				latency.SpanAcquire: {1_000_000, 1_000_000, 999_999, int64(run)*1000 + 1},
				latency.SpanLag:     {0, 80_000},
			})
		}
		if err := l.Sync(); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func all(Interval) bool { return true }

func TestLog_RoundTrip(t *testing.T) {
	dir := writeTestLog(t)
	remote, err := Read(latency.Entry{Path: "setnx-wait", Conditions: replicaAt(1_000_000)}, dir)
	if err != nil || len(remote) != 4 {
		t.Fatalf("at 1ms: %d intervals, %v; want 2 seconds of 2 spans", len(remote), err)
	}
	last := remote[2]
	if last.Round != 1 || last.Span != latency.SpanAcquire || last.StartNS != 1_000_000_000 ||
		last.LengthNS != 1_000_000_000 {
		t.Errorf("got %+v; want a second of acquire, to the nanosecond", last)
	}
	if h := Pool(remote[2:3], all); h.Count() != 4 || h.max != 1_000_000 || h.min != 1001 {
		t.Errorf("got count %d, min %d, max %d; want 4, 1001, 1000000", h.Count(), h.min, h.max)
	}
	near, err := Read(latency.Entry{Path: "setnx-wait"}, dir)
	if err != nil || len(near) != 4 || near[0].Round != 0 {
		t.Errorf("on loopback: %d intervals, %v; want run 0's four", len(near), err)
	}
}

func TestRead_Truncated(t *testing.T) {
	dir := writeTestLog(t)
	path := filepath.Join(dir, "setnx-wait.hlog")
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	remote := latency.Entry{Path: "setnx-wait", Conditions: replicaAt(1_000_000)}
	for cut := 1; cut < 200; cut += 7 {
		if err := os.WriteFile(path, content[:len(content)-cut], 0o644); err != nil {
			t.Fatal(err)
		}
		got, err := Read(remote, dir)
		if err != nil {
			t.Fatalf("cut by %d bytes: %v", cut, err)
		}
		if n := len(got); n < 2 || n > 3 {
			t.Fatalf("cut by %d bytes: %d intervals, want all but the last one or two", cut, n)
		}
		// A partial line must not corrupt the next run.
		l := RunLog{Dir: dir, File: remote.FileName(), Round: 2, Conditions: remote.Conditions, Start: logStart}
		if err := l.Open(); err != nil {
			t.Fatal(err)
		}
		writeSecond(t, &l, 0, map[latency.SpanName][]int64{latency.SpanLag: {1}})
		if more, err := Read(remote, dir); err != nil || len(more) != len(got)+1 {
			t.Fatalf("cut by %d bytes, then appended: %v", cut, err)
		}
	}
}

func TestRead_CorruptHistogram(t *testing.T) {
	dir := writeTestLog(t)
	path := filepath.Join(dir, "setnx-wait.hlog")
	content, _ := os.ReadFile(path)
	for at := range content {
		if !bytes.HasPrefix(content[at:], []byte("HISTF")) {
			continue
		}
		corrupt := slices.Clone(content)
		copy(corrupt[at+20:], "????????")
		if err := os.WriteFile(path, corrupt, 0o644); err != nil {
			t.Fatal(err)
		}
		_, near := Read(latency.Entry{Path: "setnx-wait"}, dir)
		_, remote := Read(latency.Entry{Path: "setnx-wait", Conditions: replicaAt(1_000_000)}, dir)
		if near == nil && remote == nil {
			t.Errorf("a log corrupt at byte %d was read without an error", at)
		}
	}
}

func TestRead_CorruptLineRemoved(t *testing.T) {
	dir, near := writeTestLog(t), latency.Entry{Path: "setnx-wait"}
	path := filepath.Join(dir, near.FileName())
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want, err := Read(near, dir)
	if err != nil {
		t.Fatal(err)
	}
	read := func(lines ...string) ([]Interval, error) {
		if err := os.WriteFile(path, []byte(strings.Join(lines, "")), 0o644); err != nil {
			t.Fatal(err)
		}
		return Read(near, dir)
	}
	lines := strings.SplitAfter(string(content), "\n")
	for n, line := range lines {
		if !strings.HasPrefix(line, "Tag=") && !strings.HasPrefix(line, logBase) {
			continue
		}
		before, after := strings.Join(lines[:n], ""), strings.Join(lines[n+1:], "")
		wantErr := fmt.Sprintf("%s, line %d is corrupt", path, n+1)
		if _, err := read(before, line[:len(logBase)], "\n", after); err == nil || !strings.Contains(err.Error(), wantErr) {
			t.Errorf("got %v, want an error containing %q", err, wantErr)
		}
		rest, err := read(before, after)
		if err != nil || len(rest) < len(want)-1 || rest[len(rest)-1].StartNS != want[len(want)-1].StartNS {
			t.Errorf("without line %d: %d intervals of %d, %v", n+1, len(rest), len(want), err)
		}
	}
}

func TestWrite_DiskFull(t *testing.T) {
	dir := t.TempDir()
	if _, err := os.Stat("/dev/full"); err != nil {
		t.Skip("no /dev/full on this system")
	}
	if err := os.Symlink("/dev/full", filepath.Join(dir, "setnx.hlog")); err != nil {
		t.Fatal(err)
	}
	if err := (&RunLog{Dir: dir, File: "setnx.hlog"}).Write(Entry{}); err == nil ||
		!strings.Contains(err.Error(), "disk full") {
		t.Errorf("got %v, want a disk full error", err)
	}
}

const javaJar = "/usr/share/java/hdrhistogram.jar"

// requireJava skips without the Java tools, and fails where CI is set.
func requireJava(t *testing.T) {
	t.Helper()
	_, errJava := exec.LookPath("java")
	_, errJar := os.Stat(javaJar)
	if errJava == nil && errJar == nil {
		return
	}
	const missing = "Java or its HdrHistogram is missing: make deps test-deps"
	if os.Getenv("CI") != "" {
		t.Fatal(missing)
	}
	t.Skip(missing)
}

func TestLog_JavaCompatibility(t *testing.T) {
	requireJava(t)
	log := filepath.Join(writeTestLog(t), "setnx-wait.hlog")
	out, err := exec.Command("java", "-cp", javaJar, "org.HdrHistogram.HistogramLogProcessor",
		"-i", log, "-tag",
		"round=1;rate=0;effect=;replica-rtt=1000000;ledger-rtt=0;client-rtt=0;span=acquire").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	got := regexp.MustCompile(`#\[StartTime: [^,]*|#\[Max .*`).FindAllString(string(out), -1)
	want := []string{
		"#[StartTime: 1789986659.123 (seconds since epoch)",
		"#[Max     =        1.000, Total count    =            8]", // ms; 2 seconds of 4 samples
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("HistogramLogProcessor (-want +got):\n%s\nfull output:\n%s", diff, out)
	}
	out, err = exec.Command("java", "-cp", javaJar, "org.HdrHistogram.HistogramLogProcessor", "-i", log,
		"-listtags").CombinedOutput()
	if err != nil || strings.Count(string(out), "round=") != 4 {
		t.Errorf("-listtags: got error %v and\n%s\nwant 4 tags", err, out)
	}
}

// Milliseconds have to survive the standard reader's floating point.
func TestLog_GoReaderTimestamps(t *testing.T) {
	writeRun := func(dir string, start time.Time) {
		l := RunLog{Dir: dir, File: "one.hlog", Start: start}
		if err := l.Open(); err != nil {
			t.Fatal(err)
		}
		writeSecond(t, &l, time.Second, map[latency.SpanName][]int64{latency.SpanAcquire: {1_000_000}})
	}
	for ms := 0; ms < 1000; ms += 41 {
		dir, start := t.TempDir(), time.UnixMilli(1_789_986_659_000+int64(ms))
		writeRun(dir, time.UnixMilli(1_789_986_600_123)) // a run before, which sets the base
		writeRun(dir, start)
		text, err := os.ReadFile(filepath.Join(dir, "one.hlog"))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), ";span=acquire,1.123000000,1.000000000,1.000000,HIST") { // max is in ms
			t.Fatalf("unexpected interval line in\n%s", text)
		}
		reader := hdrhistogram.NewHistogramLogReader(bytes.NewReader(text))
		var h *hdrhistogram.Histogram
		for range 2 {
			if h, err = reader.NextIntervalHistogram(); err != nil || h == nil {
				t.Fatalf("the standard reader: %v", err)
			}
		}
		if want := start.UnixMilli() + 1000; h.StartTimeMs() != want || h.EndTimeMs() != want+1000 {
			t.Fatalf("read from %d to %d, want from %d for a second", h.StartTimeMs(), h.EndTimeMs(), want)
		}
	}
}

func replicaAt(ns int64) latency.Conditions {
	return latency.Conditions{Network: results.Network{ReplicaRTTNS: ns}}
}
