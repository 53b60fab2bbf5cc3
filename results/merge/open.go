package merge

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/store"
)

// Shards holds the records of a sharded run, ordered by shard number.
type Shards []shard

// shard is the directory of one driver.
type shard struct {
	dir string
	*results.Record
}

// Open loads the shard directories, given in any order. It fails if a shard is missing,
// incomplete or duplicated, or if their settings differ.
func Open(dirs []string) (Shards, error) {
	if len(dirs) == 0 {
		return nil, errors.New("no shard directories given")
	}
	var all Shards
	found := map[int]string{} // directories by number
	for _, dir := range dirs {
		r, err := loadShard(dir)
		if err != nil {
			return nil, err
		}
		all = append(all, shard{dir, r})
		number := r.Plan.Shard
		total := all[0].Plan.Shards
		if r.Plan.Shards != total {
			return nil, fmt.Errorf("%s is one of %d shards, and %s one of %d: they belong to different runs",
				dirs[0], total, dir, r.Plan.Shards)
		}
		if found[number] != "" {
			return nil, fmt.Errorf("shard %d of %d is given twice: %s and %s", number, total, found[number], dir)
		}
		found[number] = dir
	}
	var missing []string
	for number := 1; number <= all[0].Plan.Shards; number++ {
		if found[number] == "" {
			missing = append(missing, fmt.Sprint(number))
		}
	}
	if missing != nil {
		return nil, fmt.Errorf("want %d shards, missing: %s", all[0].Plan.Shards, strings.Join(missing, ", "))
	}
	slices.SortFunc(all, func(a, b shard) int { return a.Plan.Shard - b.Plan.Shard })
	return all, all.checkConsistent()
}

// maxShards is a sanity limit for corrupt records.
const maxShards = 100_000

// loadShard reads the record of one driver. It fails if the record is incomplete.
func loadShard(dir string) (*results.Record, error) {
	r, err := store.Runs.Load(dir)
	switch {
	case err != nil:
		return nil, err
	case r.Plan.Shards == 0:
		return nil, fmt.Errorf("%s is not sharded: see lockcost run --shard", dir)
	case r.Plan.Shard == 0:
		return nil, fmt.Errorf("%s is already merged", dir)
	case r.Plan.Shard < 1 || r.Plan.Shard > r.Plan.Shards || r.Plan.Shards > maxShards:
		return nil, fmt.Errorf("%s is corrupt: shard %d of %d", dir, r.Plan.Shard, r.Plan.Shards)
	case r.Interrupted:
		return nil, fmt.Errorf("%s was interrupted: rerun all shards", dir)
	}
	for _, p := range r.Paths {
		if len(p.Runs) < r.Plan.Rounds {
			return nil, fmt.Errorf("%s is incomplete: %d of %d runs of %s; its driver is still running or was killed",
				dir, len(p.Runs), r.Plan.Rounds, p.Label())
		}
	}
	return r, nil
}

// checkConsistent returns an error if the shards' settings differ.
func (s Shards) checkConsistent() error {
	first := sharedSettings(s[0].Record)
	for _, shard := range s[1:] {
		other := sharedSettings(shard.Record)
		var differences []string
		for _, key := range slices.Sorted(maps.Keys(first)) {
			if a, b := first[key], other[key]; a != b {
				differences = append(differences, fmt.Sprintf("%s: %.60s and %.60s", key, cmp.Or(a, "none"), cmp.Or(b, "none")))
			}
		}
		if differences != nil {
			return fmt.Errorf("%s and %s belong to different runs: %s", s[0].dir, shard.dir, strings.Join(differences, "; "))
		}
	}
	return nil
}

// sharedSettings returns what must be the same for all drivers, by name: the plan, the
// program and the servers.
func sharedSettings(r *results.Record) map[string]string {
	labels := make([]string, len(r.Paths))
	for i, p := range r.Paths {
		labels[i] = p.Label()
	}
	common := map[string]string{
		"measured paths":      strings.Join(labels, ", "), // paths are merged by their position
		"version of lockcost": r.Environment.Lockcost,
		"architecture":        r.Environment.Arch, // the last digit of random arrival times depends on it
	}
	maps.Copy(common, r.Plan.Settings())
	delete(common, "shard")
	for _, server := range r.Environment.Servers {
		common[server.Name] = server.Address
	}
	return common
}
