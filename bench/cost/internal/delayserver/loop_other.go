//go:build !linux

package delayserver

import (
	"errors"
	"time"
)

// listen needs epoll.
func listen(time.Duration) (string, error) { return "", errors.ErrUnsupported }
