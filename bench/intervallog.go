package bench

import (
	"maps"

	"lockcost/bench/internal/logwriter"
	"lockcost/bench/load"
	"lockcost/results/hlog"
)

// intervalLog passes a run to its log, second by second. Without a log it does
// nothing.
type intervalLog struct {
	log   *logwriter.Log
	soFar hlog.Tally
}

func (d *intervalLog) add(in load.Interval) error {
	if d.log == nil || d.soFar.Offered+in.Completed+in.Expired == 0 && in.Length == 0 {
		return nil
	}
	so := &d.soFar
	so.Offered += in.Completed + in.Expired
	so.Expired += in.Expired
	so.Held += in.Refused[kindHeld]
	so.Unreplicated += in.Refused[kindUnreplicated]
	if len(in.Failed) > 0 { // the log still uses the previous map
		errors := maps.Clone(so.Errors)
		if errors == nil {
			errors = map[string]int64{}
		}
		for kind, n := range in.Failed {
			errors[kind] += n
		}
		so.Errors = errors
	}
	return d.log.Add(in.Began, hlog.Second{Start: in.Start, Length: in.Length, Samples: hlog.PackSamples(in.Samples), SoFar: d.soFar})
}
