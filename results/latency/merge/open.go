package merge

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// Drivers holds the records of a distributed run, ordered by the number of their driver.
type Drivers []driver

// driver is the directory of one driver.
type driver struct {
	dir string
	*latency.Record
}

// DriverDir returns the directory of a driver, numbered from 1, within that of its run.
func DriverDir(run string, number int) string {
	return filepath.Join(run, fmt.Sprint("driver-", number))
}

// Present reports whether the directory of a run has a record of each of count drivers.
func Present(run string, count int) bool { return missing(run, count) == nil }

func missing(run string, count int) (names []string) {
	for number := 1; number <= count; number++ {
		if dir := DriverDir(run, number); !runstore.Runs.ExistsIn(dir) {
			names = append(names, filepath.Base(dir))
		}
	}
	return names
}

// maxDrivers is a sanity limit for corrupt records.
const maxDrivers = 100_000

// Open loads the records of all drivers from the directory of a run. It fails if one is missing or belongs to another
// run, or if there is no round that they have all completed.
func Open(run string) (Drivers, error) {
	if runstore.Runs.ExistsIn(run) {
		return nil, fmt.Errorf("%s already holds a run: view it with: lockcost plot %s", run, shellescape.Quote(run))
	}
	first, err := runstore.Runs.Load(DriverDir(run, 1))
	if err != nil {
		return nil, err
	}
	count := first.Plan.Drivers
	if count < 1 || count > maxDrivers {
		return nil, fmt.Errorf("%s is not from lockcost run --driver", DriverDir(run, 1))
	}
	if names := missing(run, count); names != nil {
		return nil, fmt.Errorf("the run has %d drivers, but %s lacks the results of %s",
			count, run, strings.Join(names, ", "))
	}
	var all Drivers
	for number := 1; number <= count; number++ {
		dir := DriverDir(run, number)
		r, err := runstore.Runs.Load(dir)
		switch {
		case err != nil:
			return nil, err
		case r.Plan.RunID != first.Plan.RunID:
			return nil, fmt.Errorf("%s and %s belong to different runs", all[0].dir, dir)
		case r.Plan.Driver != number:
			return nil, fmt.Errorf("%s holds the results of driver %d", dir, r.Plan.Driver)
		case !slices.EqualFunc(r.Entries, first.Entries, func(a, b latency.Entry) bool { return a.Label() == b.Label() }):
			return nil, fmt.Errorf("%s and %s have measured different paths", all[0].dir, dir)
		}
		all = append(all, driver{dir, r})
	}
	if all.truncate(); all[0].Count() == 0 {
		return nil, fmt.Errorf("%s has no round that all drivers completed", run)
	}
	return all, nil
}

// truncate drops the rounds that any driver has not completed, because they had only a part of the load.
func (d Drivers) truncate() {
	for i := range d[0].Entries {
		completed := len(d[0].Entries[i].Rounds)
		for _, r := range d {
			rounds := r.Entries[i].Rounds
			if n := slices.IndexFunc(rounds, func(round latency.Round) bool { return round.Interrupted }); n >= 0 {
				rounds = rounds[:n]
			}
			completed = min(completed, len(rounds))
		}
		for _, r := range d {
			r.Entries[i].Rounds = r.Entries[i].Rounds[:completed]
		}
	}
}
