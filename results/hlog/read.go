package hlog

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"

	"lockcost/results/disk"
	"lockcost/results/latency"
)

// Read returns a path's intervals from a run directory.
//
// A truncated last line, as left by a killed driver, is ignored. Other corruption is an
// error that names the line.
func Read(e latency.Entry, dir string) ([]Interval, error) {
	path := filepath.Join(dir, e.FileName())
	file, err := os.Open(path)
	if err != nil {
		return nil, disk.WrapError("read the interval log", path, err)
	}
	defer file.Close()
	r := &reader{conditions: conditionsTag(e.Conditions), starts: map[int]time.Time{}}
	lines := bufio.NewReaderSize(file, 64<<10)
	for n := 1; ; n++ {
		line, err := lines.ReadString('\n')
		if err == io.EOF {
			return r.intervals, nil
		}
		if err != nil {
			return nil, disk.WrapError("read the interval log", path, err)
		}
		if err := r.parseLine(strings.TrimRight(line, "\r\n")); err != nil {
			return nil, fmt.Errorf("%s, line %d is corrupt: %w; delete that line or its run to use the rest", path, n, err)
		}
	}
}

// reader parses those lines of a path's log that were measured under one set of conditions (see
// latency.Conditions).
type reader struct {
	conditions string // in the form that tags use
	base       time.Time
	starts     map[int]time.Time // by run
	intervals  []Interval
}

// parseLine parses an interval or one of lockcost's comments, and ignores other lines.
func (r *reader) parseLine(line string) error {
	if interval, found := strings.CutPrefix(line, "Tag="); found {
		return r.parseInterval(interval)
	}
	if start, found := strings.CutPrefix(line, logRun); found {
		return r.parseStart(start)
	}
	if base, found := strings.CutPrefix(line, logBase); found {
		var seconds int64
		_, err := fmt.Sscanf(base, "%d.", &seconds)
		r.base = time.Unix(seconds, 0)
		return err
	}
	return nil
}

func (r *reader) parseStart(text string) error {
	round, value, match, errTag := r.parseTag(strings.TrimSuffix(text, "]"), "start")
	runStart, err := strconv.ParseInt(value, 10, 64)
	if r.base.IsZero() { // no BaseTime line: derive it from the first run
		r.base = time.Unix(runStart/1e9, 0)
	}
	if match {
		r.starts[round] = time.Unix(0, runStart)
	}
	return cmp.Or(errTag, err)
}

// parseInterval parses tag,start,length,max,histogram.
func (r *reader) parseInterval(line string) error {
	fields := strings.Split(line, ",")
	if len(fields) != 5 {
		return fmt.Errorf("got %d fields, want 5", len(fields))
	}
	round, span, match, err := r.parseTag(fields[0], "span")
	i := Interval{Round: round, Span: latency.SpanName(span)}
	if !match {
		return err
	}
	runStart, known := r.starts[i.Round]
	if !known {
		return fmt.Errorf("run %d has no start line", i.Round)
	}
	start, errStart := strconv.ParseFloat(fields[1], 64)
	length, errLength := strconv.ParseFloat(fields[2], 64)
	maxMS, errMax := strconv.ParseFloat(fields[3], 64)
	histogram, errHistogram := hdrhistogram.DecodePacked([]byte(fields[4]))
	if err := cmp.Or(errStart, errLength, errMax, errHistogram); err != nil {
		return err
	}
	i.StartNS = int64(r.base.Add(time.Duration(math.Round(start * 1e9))).Sub(runStart))
	i.LengthNS = int64(math.Round(length * 1e9))
	i.Samples = &Samples{histogram, int64(math.Round(maxMS * 1e6))}
	r.intervals = append(r.intervals, i)
	return nil
}

// parseTag parses round=N;<conditions>;<key>=<value>. match reports whether the tag is
// well-formed and has the reader's conditions.
func (r *reader) parseTag(tag, key string) (round int, value string, match bool, err error) {
	head, value, found := strings.Cut(tag, ";"+key+"=")
	number, conditions, _ := strings.Cut(strings.TrimPrefix(head, "round="), ";")
	if round, err = strconv.Atoi(number); err != nil || !found {
		return 0, "", false, fmt.Errorf("malformed tag %q", tag)
	}
	return round, value, conditions == r.conditions, nil
}
