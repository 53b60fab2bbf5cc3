package main

import (
	"cmp"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"lockcost/bench"
)

// jobIndex is the environment variable with which Kubernetes numbers the pods
// of an Indexed Job, from 0.
const jobIndex = "JOB_COMPLETION_INDEX"

// shardFlags defines the flags for a driver that shares the load with others.
func (f *runFlags) shardFlags(set *pflag.FlagSet) {
	s := &f.plan.Shard
	set.StringVar(&f.shard, "shard", "", "this machine's part of a load that several make together: 2/4 is the second of four; job/4 takes the number from "+jobIndex+", as Kubernetes sets it")
	set.TimeVar(&s.StartAt, "start-at", time.Time{}, []string{time.RFC3339}, "with --shard: when all machines begin, such as 2026-01-31T12:00:00Z; at least half a minute from now")
	set.DurationVar(&s.Gap, "gap", 0, "with --shard: pause between two runs, to prepare the next (0: long enough in most cases)")
}

// maxStartDelay is how far in the future the common start may be.
const maxStartDelay = 24 * time.Hour

// checkShard completes the plan's Shard, or says what is wrong with the flags.
func (f *runFlags) checkShard(now time.Time) (err error) {
	s := &f.plan.Shard
	if f.shard == "" {
		return bench.ErrorIf(!s.StartAt.IsZero() || s.Gap != 0, "--start-at and --gap are for several drivers: add --shard, such as 1/2")
	}
	wait, at := s.StartAt.Sub(now), s.StartAt.Format(time.RFC3339)
	if err := cmp.Or(
		bench.ErrorIf(f.env != envExternal, "--shard with --env %s: each driver would start servers of its own, and none would load the others': add --env external and the addresses of servers that all reach", f.env),
		bench.ErrorIf(s.StartAt.IsZero(), "--shard needs --start-at, the same time for all drivers, such as %s", now.Add(time.Minute).UTC().Format(time.RFC3339)),
		bench.ErrorIf(wait > maxStartDelay, "--start-at %s: is %v from now: must be at most %v", at, wait.Round(time.Hour), maxStartDelay),
		bench.ErrorIf(wait <= 0, "--start-at %s: was %v ago, and the other drivers have begun: start all of them anew with a later time", at, (-wait).Round(time.Second)),
	); err != nil {
		return err
	}
	if f.plan.Seed == 0 {
		f.plan.Seed = uint64(s.StartAt.Unix()) // all drivers must have the same seed
	}
	s.Number, s.Count, err = parseShard(f.shard)
	return err
}

// parseShard reads a shard such as 2/4 or job/4.
func parseShard(text string) (number, total int, err error) {
	first, second, _ := strings.Cut(text, "/")
	if first == "job" {
		index, err := strconv.Atoi(os.Getenv(jobIndex))
		if err != nil {
			return 0, 0, fmt.Errorf("--shard %s: %s is %q in the environment, and must be a number: is this a pod of an Indexed Job?", text, jobIndex, os.Getenv(jobIndex))
		}
		first = strconv.Itoa(index + 1)
	}
	number, err1 := strconv.Atoi(first)
	total, err2 := strconv.Atoi(second)
	if err1 != nil || err2 != nil || total < 1 {
		return 0, 0, fmt.Errorf("--shard %s: must be a number and how many there are, such as 2/4", text)
	}
	return number, total, nil
}
