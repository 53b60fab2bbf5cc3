package hlog

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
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

	"lockcost/results"
	"lockcost/results/disk"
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
//   - A comment with each interval has the run's cumulative Counts.
//   - Interval_Max is exact, while the histogram only knows the bucket.
const (
	logBanner = "#[Histogram log format version 1.3]\n"
	logUnits  = "#[lockcost: values in nanoseconds, Interval_Max in milliseconds]\n"
	logLegend = "\"StartTimestamp\",\"Interval_Length\",\"Interval_Max\",\"Interval_Compressed_Histogram\"\n"
	logBase   = "#[BaseTime: "
	logRun    = "#[Run: "
	logCounts = "#[Counts: "
)

// RunLog describes one run's part of its path's interval log. It has everything
// that is needed to continue writing, so another process can take over at any time.
type RunLog struct {
	Dir        string
	File       string // see results.Path.FileName
	Round      int
	Conditions results.Conditions
	Start      time.Time // start of the measured window
	// Base is the BaseTime of an existing log, in seconds since the epoch.
	Base int64
	// End is the position, in bytes, up to which the log is written. Everything
	// after it is invalid and will be overwritten.
	End int64
}

// Entry is one interval of a run, to be written to the log.
type Entry struct {
	Start, Length time.Duration // since the start of the measured window
	Samples       PackedSamples
	Counts        Counts
}

// PackedSamples has samples by span, in about three bytes each. The driver hands
// them to the process that writes the interval log.
type PackedSamples map[results.SpanName][]byte

// PackSamples packs nanoseconds. A second of 8,000 samples takes about 30 µs.
func PackSamples(samples map[results.SpanName][]int64) PackedSamples {
	all := PackedSamples{}
	for name, values := range samples {
		packed := make([]byte, 0, 3*len(values))
		for _, ns := range values {
			packed = binary.AppendVarint(packed, ns)
		}
		all[name] = packed
	}
	return all
}

func unpack(packed []byte) (values []int64) {
	for len(packed) > 0 {
		ns, n := binary.Varint(packed)
		if n <= 0 {
			break
		}
		values = append(values, ns)
		packed = packed[n:]
	}
	return values
}

// Counts holds the cumulative outcomes of a run. See results.Run for the fields.
type Counts struct {
	Offered      int64            `json:"offered"`
	Expired      int64            `json:"expired"`
	Held         int64            `json:"held"`
	Unreplicated int64            `json:"unreplicated"`
	Errors       map[string]int64 `json:"errors,omitempty"`
	TimedOut     int64            `json:"timed_out,omitempty"`
}

// conditionsTag returns the part of a tag that identifies the conditions. A whole
// tag is round=N;<conditions>;span=NAME. RTTs are in nanoseconds.
func conditionsTag(c results.Conditions) string {
	tag := fmt.Sprintf("rate=%s;effect=%s;replica-rtt=%d;ledger-rtt=%d;client-rtt=%d",
		strconv.FormatFloat(c.RatePerS, 'f', -1, 64), c.Effect, c.ReplicaRTTNS, c.LedgerRTTNS, c.ClientRTTNS)
	if c.LedgerSync {
		tag += ";ledger-sync=true"
	}
	return tag
}

func (l RunLog) tag() string { return fmt.Sprintf("round=%d;%s", l.Round, conditionsTag(l.Conditions)) }

func (l RunLog) path() string { return filepath.Join(l.Dir, l.File) }

// Open initializes End and Base from an existing log, ignoring a truncated last line.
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
	if _, base, found := bytes.Cut(head[:n], []byte(logBase)); found {
		if _, err := fmt.Sscanf(string(base), "%d.", &l.Base); err != nil {
			return fmt.Errorf("%s has a corrupt BaseTime: %w", l.path(), err)
		}
		l.End = from + int64(bytes.LastIndexByte(tail[:m], '\n')) + 1
	}
	return nil
}

// Write appends an entry to the run's log, and returns the new end.
func (l RunLog) Write(s Entry) (end int64, err error) {
	text, err := json.Marshal(s.Counts)
	if err != nil {
		return l.End, err
	}
	var intervals []Interval
	for _, name := range slices.Sorted(maps.Keys(s.Samples)) {
		if samples := SamplesOf(unpack(s.Samples[name])...); samples.packed.TotalCount() > 0 {
			intervals = append(intervals, Interval{Span: name, StartNS: int64(s.Start), LengthNS: int64(s.Length),
				Samples: samples})
		}
	}
	return l.write(fmt.Sprintf("%s%s;counts=%s]\n", logCounts, l.tag(), text), intervals)
}

// WriteIntervals appends intervals of the run, and returns the new end.
func (l RunLog) WriteIntervals(intervals []Interval) (end int64, err error) {
	return l.write("", intervals)
}

func (l RunLog) write(comment string, intervals []Interval) (end int64, err error) {
	file, err := os.OpenFile(l.path(), os.O_WRONLY|os.O_CREATE, 0o644)
	if err == nil {
		end, err = l.writeTo(file, comment, intervals)
		err = cmp.Or(err, file.Close())
	}
	return end, disk.WrapError("write the interval log", l.path(), err)
}

func (l RunLog) writeTo(file *os.File, comment string, intervals []Interval) (end int64, err error) {
	info, err := file.Stat()
	if err == nil && info.Size() > l.End {
		err = file.Truncate(l.End)
	}
	if err == nil {
		_, err = file.Seek(l.End, io.SeekStart)
	}
	if err != nil {
		return l.End, err
	}
	out := bufio.NewWriter(file)
	base := time.Unix(cmp.Or(l.Base, l.Start.Unix()), 0)
	if l.End == 0 {
		l.header(out, base)
	}
	tag := l.tag()
	fmt.Fprintf(out, "%s%s;start=%d]\n%s", logRun, tag, l.Start.UnixNano(), comment)
	for _, i := range intervals {
		histogram, err := i.Samples.packed.Encode()
		if err != nil {
			return l.End, err
		}
		start := l.Start.Add(time.Duration(i.StartNS)).Sub(base)
		fmt.Fprintf(out, "Tag=%s;span=%s,%.9f,%.9f,%.6f,%s\n", tag, i.Span,
			start.Seconds(), time.Duration(i.LengthNS).Seconds(), float64(i.Samples.maxNS)/1e6, histogram)
	}
	if err := out.Flush(); err != nil {
		return l.End, err
	}
	return file.Seek(0, io.SeekCurrent)
}

func (l RunLog) header(out io.Writer, base time.Time) {
	ms := l.Start.UnixMilli()
	fmt.Fprintf(out, "%s#[StartTime: %d.%03d (seconds since epoch), %s]\n%s%d.000 (seconds since epoch)]\n%s%s",
		logBanner, ms/1000, ms%1000, l.Start.UTC().Format("2006-01-02T15:04:05.000Z"), logBase, base.Unix(),
		logUnits, logLegend)
}

// Sync fsyncs the log.
func (l RunLog) Sync() error {
	file, err := os.OpenFile(l.path(), os.O_WRONLY, 0)
	if err == nil {
		err = cmp.Or(file.Sync(), file.Close())
	}
	return disk.WrapError("write the interval log", l.path(), err)
}
