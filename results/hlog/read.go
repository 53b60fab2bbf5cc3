package hlog

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"

	"lockcost/results"
	"lockcost/results/disk"
)

// Read returns a path's intervals from a run directory.
//
// A truncated last line, as left by a killed driver, is ignored. Other corruption is an
// error that names the line.
func Read(p results.Path, dir string) ([]Interval, error) {
	log, err := read(p, dir, false)
	if err != nil {
		return nil, err
	}
	return log.intervals, nil
}

// reader parses those lines of a path's log that were measured under one set of conditions (see
// results.Conditions).
type reader struct {
	conditions string // in the form that tags use
	pooled     bool   // keep one interval for each run and span, so that a long run fits in memory
	base       time.Time
	starts     map[int]time.Time // by run
	counts     map[int]Counts
	intervals  []Interval
	last       map[results.SpanName]int // position of the span's last interval
}

func read(p results.Path, dir string, pooled bool) (*reader, error) {
	path := filepath.Join(dir, p.FileName())
	file, err := os.Open(path)
	if err != nil {
		return nil, disk.WrapError("read the interval log", path, err)
	}
	defer file.Close()
	r := &reader{
		conditions: conditionsTag(p.Conditions), pooled: pooled,
		starts: map[int]time.Time{}, counts: map[int]Counts{}, last: map[results.SpanName]int{},
	}
	lines := bufio.NewReaderSize(file, 64<<10)
	for n := 1; ; n++ {
		line, err := lines.ReadString('\n')
		if err == io.EOF {
			return r, nil
		}
		if err != nil {
			return nil, disk.WrapError("read the interval log", path, err)
		}
		if err := r.parseLine(strings.TrimRight(line, "\r\n")); err != nil {
			return nil, fmt.Errorf("%s, line %d is corrupt: %w; delete that line or its run to use the rest", path, n, err)
		}
	}
}

// parseLine parses an interval or one of lockcost's comments, and ignores other lines.
func (r *reader) parseLine(line string) error {
	if interval, found := strings.CutPrefix(line, "Tag="); found {
		return r.parseInterval(interval)
	}
	if counts, found := strings.CutPrefix(line, logCounts); found {
		return r.parseCounts(strings.TrimSuffix(counts, "]"))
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

func (r *reader) parseCounts(text string) error {
	round, value, match, err := r.parseTag(text, "counts")
	if !match {
		return err
	}
	var counts Counts
	err = json.Unmarshal([]byte(value), &counts)
	r.counts[round] = counts
	return err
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
	i := Interval{Round: round, Span: results.SpanName(span)}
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
	r.add(i)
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

// add appends an interval, or extends the span's last one if the reader pools them.
func (r *reader) add(i Interval) {
	if at, found := r.last[i.Span]; found && r.pooled && r.intervals[at].Round == i.Round {
		whole := &r.intervals[at]
		whole.LengthNS = i.StartNS + i.LengthNS - whole.StartNS
		whole.Samples.Merge(i.Samples)
		return
	}
	r.last[i.Span] = len(r.intervals)
	r.intervals = append(r.intervals, i)
}

// unfinishedWarning is the warning for a run that is not in the record, because its
// driver was killed or is still running.
const unfinishedWarning = "unfinished: recovered from the interval log, without driver or server statistics"

// Unfinished returns the runs that are in the path's interval log but not in its
// record.
func Unfinished(dir string, p results.Path) ([]results.Run, error) {
	log, err := read(p, dir, true)
	if err != nil {
		return nil, err
	}
	var runs []results.Run
	for index := range log.counts {
		if !slices.ContainsFunc(p.AllRuns(), func(run results.Run) bool { return run.Round == index }) {
			runs = append(runs, log.recoverRun(index))
		}
	}
	return runs, nil
}

// recoverRun rebuilds a run from the log.
func (r *reader) recoverRun(index int) results.Run {
	counts := r.counts[index]
	run := results.Run{
		Round: index, StartedAt: r.starts[index].UTC(), Interrupted: true, Warnings: []string{unfinishedWarning},
		Offered: counts.Offered, Completed: counts.Offered - counts.Expired, Expired: counts.Expired,
		Held: counts.Held, Unreplicated: counts.Unreplicated, Errors: counts.Errors, TimedOut: counts.TimedOut,
		Interleaved: max(counts.Interleaved, 1), Spans: map[results.SpanName]results.Span{},
	}
	run.Granted = run.Completed - run.Held - run.Unreplicated - run.Failed()
	var end int64
	for name := range r.last {
		pooled := Pool(r.intervals, func(i Interval) bool { return i.Round == index && i.Span == name })
		if pooled.Count() > 0 {
			run.Spans[name] = Record(name, pooled, pooled)
		}
	}
	for _, i := range r.intervals {
		if i.Round == index {
			end = max(end, i.StartNS+i.LengthNS)
		}
	}
	run.Driver.Excluded = run.Spans[results.SpanExcluded].Count
	run.Driver.Queued = run.Spans[results.SpanQueueing].Count
	if end > 0 {
		// The window includes the turns of the other paths.
		run.AchievedPerS = float64(run.Completed) * float64(run.Interleaved) / (float64(end) / 1e9)
	}
	return run
}
