//go:build !linux

package placement

import (
	"errors"
	"fmt"
	"runtime"
)

var errNoAffinity = fmt.Errorf("%s has no CPU affinity: %w", runtime.GOOS, errors.ErrUnsupported)

// Allowed always fails on this system.
func Allowed() ([]int, error) { return nil, errNoAffinity }

// Affinity always fails on this system.
func Affinity(pid int) ([]int, error) { return nil, errNoAffinity }

// ConfigureThread always fails on this system, with errors.ErrUnsupported.
func ConfigureThread(cpus []int, policy Policy) error { return errNoAffinity }

func execPinned(cpus []int, envVar string) error { return errNoAffinity }

func hasHighPriority() bool { return false }

// Prioritize does nothing on this system.
func Prioritize(first, others []int) PriorityMode { return "" }

func setProcessAffinity([]int) bool { return false }
