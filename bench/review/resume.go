package review

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"lockcost/results/latency/runstore"
	"lockcost/results/safety"
	"lockcost/results/store"
)

// Measured reports whether the review in dir has saved a round or a trial.
func Measured(dir string) bool {
	if sweep, err := runstore.Runs.Load(filepath.Join(dir, sweepDir)); err == nil && sweep.Count() > 0 {
		return true
	}
	trials, err := safety.Failovers.Load(filepath.Join(dir, screeningDir))
	return err == nil && trials.Count() > 0
}

// measure returns the results that are stored in the directory name. If they are missing or incomplete, it
// first calls run to produce or resume them. It fails if ctx ends first. count returns the number of results.
func measure[R any](
	ctx context.Context, kind store.Kind[R], count func(*R) int, name string, run func(*store.Dir[R], *R) (*R, error),
) (record *R, err error) {
	empty := func() bool { return record == nil || kind.Interrupted(record) && count(record) == 0 }
	var dir *store.Dir[R]
	if kind.ExistsIn(name) {
		dir, record, err = kind.Resume(name, true)
	} else {
		dir, err = kind.Create(name)
	}
	if err != nil {
		return nil, err
	}
	measured := !empty()
	if !measured { // its plan may be that of other flags
		record, err = nil, dir.Clear()
	}
	if err == nil && (record == nil || kind.Interrupted(record)) {
		record, err = run(dir, record)
	}
	if !measured && empty() {
		err = errors.Join(err, dir.Discard())
		_ = os.Remove(name) // the review has made it, if only in an earlier attempt
	}
	return record, errors.Join(err, context.Cause(ctx), dir.Close())
}
