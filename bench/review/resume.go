package review

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/results/safety"
	"lockcost/results/store"
)

// Measured reports whether the review in dir has saved a round or a trial. It fails if a record cannot be loaded,
// because that may hold many.
func Measured(dir string) (bool, error) {
	rounds, sweepErr := saved(runstore.Runs, (*latency.Record).Count, filepath.Join(dir, sweepDir))
	trials, err := saved(safety.Failovers, (*safety.Failover).Count, filepath.Join(dir, screeningDir))
	return rounds+trials > 0, errors.Join(sweepErr, err)
}

// saved returns the number of results in the directory of a stage. Its record is empty until it is first saved.
func saved[R any](kind store.Kind[R], count func(*R) int, dir string) (int, error) {
	info, err := os.Stat(filepath.Join(dir, kind.File))
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return 0, nil
	}
	record, err := kind.Load(dir)
	if err != nil {
		return 0, err
	}
	return count(record), nil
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
