//go:build !linux

package proxy

import (
	"errors"
	"time"
)

// relay does not exist on this system.
type relay struct {
	addrs []string
	done  chan struct{}
}

func newRelay(Options) (*relay, error)    { return nil, errors.ErrUnsupported }
func (*relay) SetDelay(time.Duration)     {}
func (*relay) SetState(int, State) error  { return errors.ErrUnsupported }
func (*relay) Redirect(int, string) error { return errors.ErrUnsupported }
func (*relay) Close() error               { return nil }
