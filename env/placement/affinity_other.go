//go:build !linux || portable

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

// PinThread always fails on this system, with errors.ErrUnsupported.
func PinThread(cpus []int) error { return errNoAffinity }

func execPinned(cpus []int, envVar string) error { return errNoAffinity }

// ShortenSlice does nothing on this system.
func ShortenSlice() {}

// Prioritize does nothing on this system.
func Prioritize(first, others []int) bool { return false }

// FillIdleTime always fails on this system, with errors.ErrUnsupported.
func FillIdleTime() error { return errors.ErrUnsupported }

func setProcessAffinity([]int) bool { return false }
