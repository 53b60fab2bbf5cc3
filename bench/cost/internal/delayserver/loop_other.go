//go:build !linux || portable

package delayserver

import (
	"errors"
	"time"
)

// listen always fails, because the server needs Linux's epoll.
func listen(time.Duration) (string, error) { return "", errors.ErrUnsupported }
