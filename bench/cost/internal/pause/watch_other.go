//go:build !linux

package pause

import (
	"errors"
	"time"
)

func watch(int, func(time.Duration)) error { return errors.ErrUnsupported }
