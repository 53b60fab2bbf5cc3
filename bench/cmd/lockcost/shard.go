package main

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
)

// jobIndex is the environment variable with which Kubernetes numbers the pods
// of an Indexed Job, from 0.
const jobIndex = "JOB_COMPLETION_INDEX"

// shardFlags defines the flags for a sharded run, in which several lockcost processes, the drivers, each
// generate a part of the load.
func (f *runFlags) shardFlags(set *pflag.FlagSet) {
	s := &f.plan.Shard
	set.StringVar(&f.shard, "shard", "", "run part I of a load that N machines share, written as `I/N`; job/N takes "+
		"I from $"+jobIndex)
	set.TimeVar(&s.StartAt, "start-at", time.Time{}, []string{time.RFC3339},
		"common start time of all shards (RFC 3339), at least 30s from now")
	set.DurationVar(&s.Gap, "gap", 0, "pause between two slices of a sharded run, in which each machine prepares "+
		"the next one (default automatic)")
}

// maxStartDelay is how far in the future the common start may be.
const maxStartDelay = 24 * time.Hour

// checkShard validates the shard flags and completes the plan's Shard.
func (f *runFlags) checkShard(now time.Time) (err error) {
	s := &f.plan.Shard
	if f.shard == "" {
		return experiment.ErrorIf(!s.StartAt.IsZero() || s.Gap != 0, "--start-at and --gap require --shard")
	}
	wait, at := s.StartAt.Sub(now), s.StartAt.Format(time.RFC3339)
	if err := cmp.Or(
		experiment.ErrorIf(f.env != envExternal, "--shard requires servers that all drivers share: set --redis"),
		experiment.ErrorIf(s.StartAt.IsZero(),
			"--shard needs --start-at, the same time for all drivers, such as 2026-01-31T12:00:00Z"),
		experiment.ErrorIf(wait > maxStartDelay, "--start-at %s: must be at most %v from now", at, maxStartDelay),
		experiment.ErrorIf(wait <= 0, "--start-at %s is in the past: restart all drivers with a later time", at),
	); err != nil {
		return err
	}
	if f.plan.Seed == 0 {
		f.plan.Seed = uint64(s.StartAt.Unix()) // all drivers must have the same seed
	}
	s.Number, s.Count, err = parseShard(f.shard)
	return err
}

// parseShard parses a shard such as 2/4 or job/4.
func parseShard(text string) (number, total int, err error) {
	first, second, _ := strings.Cut(text, "/")
	if first == "job" {
		index, err := strconv.Atoi(os.Getenv(jobIndex))
		if err != nil {
			return 0, 0, fmt.Errorf("--shard %s: $%s is %q, want the index of a Kubernetes Indexed Job",
				text, jobIndex, os.Getenv(jobIndex))
		}
		first = strconv.Itoa(index + 1)
	}
	number, err1 := strconv.Atoi(first)
	total, err2 := strconv.Atoi(second)
	if err1 != nil || err2 != nil || total < 1 {
		return 0, 0, fmt.Errorf("--shard %s: must be I/N, such as 2/4", text)
	}
	return number, total, nil
}
