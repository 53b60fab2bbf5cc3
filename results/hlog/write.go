package hlog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"lockcost/results/disk"
	"lockcost/results/latency"
)

// An interval log is a text file in the format of HdrHistogram's log writers
// (version 1.3, histograms in V2 encoding). Values are in nanoseconds,
// Interval_Max is in milliseconds, and timestamps are in seconds.
//
//   - StartTime is the start of the first run, to the millisecond.
//   - BaseTime is a whole second, and timestamps count from it. The standard
//     readers add the two as floating-point numbers and truncate the sum to
//     milliseconds. Because BaseTime is a whole second, the result is correct.
//   - A comment has the start of the run to the nanosecond, so that readers can
//     restore the exact times within the run.
//   - Interval_Max is exact, while the histogram only knows the bucket.
const (
	logBanner = "#[Histogram log format version 1.3]\n"
	logUnits  = "#[lockcost: values in nanoseconds, Interval_Max in milliseconds]\n"
	logLegend = "\"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"\n"
	logBase   = "#[BaseTime: "
	logRun    = "#[Run: "
)

// RunLog writes one run's part of its path's interval log. Call Open first.
type RunLog struct {
	Dir        string
	File       string // see latency.Entry.FileName
	Round      int
	Conditions latency.Conditions
	Start      time.Time // start of the measured window
	// Pause, if set, is called after every 100 µs or so of work, so that a caller on the driver's
	// CPU can yield it.
	Pause func()

	base    time.Time // the log's BaseTime; zero until it has a header
	encoder encoder
}

// Entry is one interval of a run, to be written to the log.
type Entry struct {
	Start, Length time.Duration                // since the start of the measured window
	Samples       map[latency.SpanName][]int64 // nanoseconds
}

// conditionsTag returns the part of a tag that identifies the conditions. A whole
// tag is round=N;<conditions>;span=NAME. RTTs are in nanoseconds.
func conditionsTag(c latency.Conditions) string {
	tag := fmt.Sprintf("rate=%s;effect=%s;replica-rtt=%d;ledger-rtt=%d;client-rtt=%d",
		strconv.FormatFloat(c.RatePerS, 'f', -1, 64), c.Effect, c.ReplicaRTTNS, c.LedgerRTTNS, c.ClientRTTNS)
	if c.ReplicaNagle {
		tag += ";replica-nagle=true"
	}
	if c.LedgerSync {
		tag += ";ledger-sync=true"
	}
	if c.LedgerReplicaRTTNS > 0 {
		tag += fmt.Sprintf(";ledger-replica-rtt=%d", c.LedgerReplicaRTTNS)
	}
	if c.JobRatePerS > 0 {
		tag += ";job-rate=" + strconv.FormatFloat(c.JobRatePerS, 'f', -1, 64)
	}
	return tag
}

func (l *RunLog) tag() string {
	return fmt.Sprintf("round=%d;%s", l.Round, conditionsTag(l.Conditions))
}

func (l *RunLog) path() string { return filepath.Join(l.Dir, l.File) }

// Open prepares to append to an existing log, if there is one. It removes a truncated last line.
func (l *RunLog) Open() error {
	file, err := os.Open(l.path())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return disk.WrapError("read the interval log", l.path(), err)
	}
	defer file.Close()
	head, tail := make([]byte, 1<<10), make([]byte, 1<<20) // no line is longer than a megabyte
	size, err := file.Seek(0, io.SeekEnd)
	from := max(0, size-int64(len(tail)))
	n, errHead := file.ReadAt(head, 0)
	m, errTail := file.ReadAt(tail, from)
	for _, err := range []error{err, errHead, errTail} {
		if err != nil && !errors.Is(err, io.EOF) {
			return disk.WrapError("read the interval log", l.path(), err)
		}
	}
	var end, seconds int64
	if _, base, found := bytes.Cut(head[:n], []byte(logBase)); found {
		if _, err := fmt.Sscanf(string(base), "%d.", &seconds); err != nil {
			return fmt.Errorf("%s has a corrupt BaseTime: %w", l.path(), err)
		}
		l.base, end = time.Unix(seconds, 0), from+int64(bytes.LastIndexByte(tail[:m], '\n'))+1
	}
	return disk.WrapError("write the interval log", l.path(), os.Truncate(l.path(), end))
}

func (l *RunLog) pause() {
	if l.Pause != nil {
		l.Pause()
	}
}

// Write appends an entry to the run's log.
func (l *RunLog) Write(e Entry) error {
	const stepSamples = 1000
	var intervals []Interval
	for _, name := range slices.Sorted(maps.Keys(e.Samples)) {
		samples := newSamples()
		for step := range slices.Chunk(e.Samples[name], stepSamples) {
			samples.record(step)
			l.pause()
		}
		if samples.packed.TotalCount() > 0 {
			intervals = append(intervals, Interval{Span: name, StartNS: int64(e.Start), LengthNS: int64(e.Length),
				Samples: samples})
		}
	}
	return l.WriteIntervals(intervals)
}

// WriteIntervals appends intervals of the run.
func (l *RunLog) WriteIntervals(intervals []Interval) error {
	var out bytes.Buffer
	if l.base.IsZero() {
		l.base = time.Unix(l.Start.Unix(), 0)
		l.header(&out)
	}
	tag := l.tag()
	fmt.Fprintf(&out, "%s%s;start=%d]\n", logRun, tag, l.Start.UnixNano())
	for _, i := range intervals {
		start := l.Start.Add(time.Duration(i.StartNS)).Sub(l.base)
		fmt.Fprintf(&out, "Tag=%s;span=%s,%.9f,%.9f,%.6f,%s\n", tag, i.Span,
			start.Seconds(), time.Duration(i.LengthNS).Seconds(), float64(i.Samples.maxNS)/1e6, l.encoder.encode(i.Samples))
		l.pause()
	}
	file, err := os.OpenFile(l.path(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		_, err = out.WriteTo(file)
		err = cmp.Or(err, file.Close())
	}
	return disk.WrapError("write the interval log", l.path(), err)
}

func (l *RunLog) header(out io.Writer) {
	ms := l.Start.UnixMilli()
	fmt.Fprintf(out, "%s#[StartTime: %d.%03d (seconds since epoch), %s]\n%s%d.000 (seconds since epoch)]\n%s%s",
		logBanner, ms/1000, ms%1000, l.Start.UTC().Format("2006-01-02T15:04:05.000Z"), logBase, l.base.Unix(),
		logUnits, logLegend)
}

// Sync fsyncs the log.
func (l *RunLog) Sync() error {
	file, err := os.OpenFile(l.path(), os.O_WRONLY, 0)
	if err == nil {
		err = cmp.Or(file.Sync(), file.Close())
	}
	return disk.WrapError("write the interval log", l.path(), err)
}
