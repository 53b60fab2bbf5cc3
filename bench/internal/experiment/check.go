// Package experiment contains what the cost and safety experiments share: the validation of their
// plans, their progress reports and the description of their environment.
package experiment

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockcost/workloads"
)

// ErrorIf returns a formatted error if cond is true. Combine several with cmp.Or.
func ErrorIf(cond bool, format string, args ...any) error {
	if !cond {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// CheckRange returns an error that names the flag unless d is between lower and upper, inclusive.
func CheckRange(flag string, d, lower, upper time.Duration) error {
	return ErrorIf(d < lower || d > upper, "%s %v: must be from %v to %v", flag, d, lower, upper)
}

// CheckPaths returns an error if --paths is empty or repeats a path.
func CheckPaths(paths []workloads.Path) error {
	seen := map[string]bool{}
	for _, path := range paths {
		if seen[path.Label()] {
			return fmt.Errorf("--paths: %s is listed twice", path.Label())
		}
		seen[path.Label()] = true
	}
	return ErrorIf(len(paths) == 0, "--paths: name at least one path")
}

// CheckPooled returns an error if a path has a shared connection. A fault trial or a drill would show how lockcost's
// own client reconnects, and nothing about Lettuce or ioredis.
func CheckPooled(paths []workloads.Path) error {
	for _, path := range paths {
		if path.SharesConnection(workloads.Settings{}) {
			return fmt.Errorf("path %s: faults are tested only with a pool, so remove pool=shared; "+
				"run, sweep and review take --pool shared", path.Label())
		}
	}
	return nil
}

// CheckWait validates the flags for Redis's WAIT command, and checks that s.OpTimeout is longer than WAIT's
// timeout. timeoutFlag is the name of the flag that sets s.OpTimeout.
func CheckWait(paths []workloads.Path, s workloads.LockSettings, timeoutFlag string) error {
	return cmp.Or(
		ErrorIf(s.OpTimeout <= 0, "%s %v: must be positive", timeoutFlag, s.OpTimeout),
		ErrorIf(s.WaitReplicas < 1, "--wait-replicas %d: must be at least 1", s.WaitReplicas),
		ErrorIf(s.WaitTimeout < time.Millisecond || s.WaitTimeout%time.Millisecond != 0,
			"--wait-timeout %v: must be whole milliseconds, at least 1ms: WAIT takes no fractions, and 0 would wait forever",
			s.WaitTimeout),
		ErrorIf(s.WaitTimeout >= s.OpTimeout && slices.ContainsFunc(paths, workloads.Path.WaitsForReplicas),
			"--wait-timeout %v: must be below %s %v", s.WaitTimeout, timeoutFlag, s.OpTimeout),
	)
}

// WhichReplica tells a user whose replicas are at different distances which RTT to give.
const WhichReplica = "with two --replicas, give the farther one: WAIT 1 waits for it when the nearer one is down, " +
	"and --wait-replicas 2 always does"
