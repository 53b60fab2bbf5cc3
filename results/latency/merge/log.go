package merge

import (
	"cmp"
	"fmt"
	"slices"

	"lockcost/results/hlog"
	"lockcost/results/latency"
)

// mergeLogs merges the drivers' interval logs of path i. Intervals align because all
// drivers start at the same time.
func (d Drivers) mergeLogs(i int) (sum []hlog.Interval, err error) {
	type second struct {
		run     int
		startNS int64
		span    latency.SpanName
	}
	position := map[second]int{}
	for n, driver := range d {
		entry := driver.Entries[i]
		intervals, err := hlog.Read(entry, driver.dir)
		if err == nil {
			err = checkComplete(entry, intervals)
		}
		if err != nil {
			return nil, fmt.Errorf("driver %d, %s: %w", n+1, driver.dir, err)
		}
		for _, i := range intervals {
			key := second{i.Round, i.StartNS, i.Span}
			if at, found := position[key]; found {
				sum[at].Samples.Merge(i.Samples)
				sum[at].LengthNS = max(sum[at].LengthNS, i.LengthNS)
				continue
			}
			position[key] = len(sum)
			sum = append(sum, i)
		}
	}
	slices.SortStableFunc(sum, func(a, b hlog.Interval) int { return cmp.Compare(a.StartNS, b.StartNS) })
	return sum, nil
}

// checkComplete returns an error if the log lacks samples that the record has.
func checkComplete(e latency.Entry, intervals []hlog.Interval) error {
	for _, round := range e.Rounds {
		for name, span := range round.Spans {
			n := hlog.Pool(intervals, func(i hlog.Interval) bool { return i.Round == round.Number && i.Span == name }).Count()
			if n != span.Count {
				return fmt.Errorf("%s has %d of %d samples of %s in run %d: the log is incomplete, copy it again",
					e.FileName(), n, span.Count, name, round.Number)
			}
		}
	}
	return nil
}

// writeLog appends a round to the path's log in dir.
func writeLog(dir string, e latency.Entry, round latency.Round, intervals []hlog.Interval) error {
	log := hlog.RunLog{Dir: dir, File: e.FileName(), Round: round.Number, Conditions: e.Conditions, Start: round.StartedAt}
	if err := log.Open(); err != nil {
		return err
	}
	if err := log.WriteIntervals(intervals); err != nil {
		return err
	}
	return log.Sync()
}
