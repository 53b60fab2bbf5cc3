//go:build !linux

package doctor

import (
	"errors"
	"fmt"
	"runtime"
	"time"
)

// exactOffered is false here: the exact-delay server needs a thread that polls
// all the time, which this system does not support.
const exactOffered = false

type exact struct{}

func listenExact([]time.Duration) (*exact, error) {
	return nil, fmt.Errorf("no %s on %s: %w", exactName, runtime.GOOS, errors.ErrUnsupported)
}

func (*exact) addrs() []string   { return nil }
func (*exact) late() []exactLate { return nil }
func (*exact) serve()            {}
