package cost

import (
	"maps"

	"lockcost/bench/cost/internal/logwriter"
	"lockcost/bench/load"
	"lockcost/results/hlog"
)

// intervalLog forwards each interval of a run to its HDR log, if it has one.
type intervalLog struct {
	log   *logwriter.Log
	total hlog.Counts
}

func (d *intervalLog) add(in load.Interval) error {
	if d.log == nil || d.total.Offered+in.Completed+in.Expired == 0 && in.Length == 0 {
		return nil
	}
	total := &d.total
	total.Offered += in.Completed + in.Expired
	total.Expired += in.Expired
	total.TimedOut += in.TimedOut
	total.Held += in.Refused[kindHeld]
	total.Unreplicated += in.Refused[kindUnreplicated]
	if len(in.Failed) > 0 { // the log still uses the previous map
		errors := maps.Clone(total.Errors)
		if errors == nil {
			errors = map[string]int64{}
		}
		for kind, n := range in.Failed {
			errors[kind] += n
		}
		total.Errors = errors
	}
	return d.log.Add(in.WindowStart, hlog.Entry{Start: in.Start, Length: in.Length, Samples: hlog.PackSamples(in.Samples),
		Counts: d.total})
}
