//go:build !linux

package doctor

import (
	"errors"
	"fmt"
	"runtime"
	"time"
)

// delayServerSupported is false here: the exact-delay server needs a thread that polls
// all the time, which this system does not support.
const delayServerSupported = false

type delayLoop struct{}

func newDelayLoop([]time.Duration) (*delayLoop, error) {
	return nil, fmt.Errorf("no %s on %s: %w", delayServerName, runtime.GOOS, errors.ErrUnsupported)
}

func (*delayLoop) addrs() []string  { return nil }
func (*delayLoop) lags() []replyLag { return nil }
func (*delayLoop) serve()           {}
