//go:build !linux

package doctor

import (
	"errors"
	"fmt"
	"runtime"
	"time"
)

// The fixed-delay server needs epoll.
const delayServerSupported = false

type delayLoop struct{}

func newDelayLoop([]time.Duration) (*delayLoop, error) {
	return nil, fmt.Errorf("no %s on %s: %w", delayServerName, runtime.GOOS, errors.ErrUnsupported)
}

func (*delayLoop) addrs() []string  { return nil }
func (*delayLoop) lags() []replyLag { return nil }
func (*delayLoop) serve()           {}
