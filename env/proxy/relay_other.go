//go:build !linux

package proxy

import (
	"errors"
	"fmt"
	"time"
)

// Supported always returns errors.ErrUnsupported on this system.
func Supported() error {
	return fmt.Errorf("network delay and fault injection require Linux: %w", errors.ErrUnsupported)
}

// relay does not exist on this system.
type relay struct{}

func newRelay(Options) (*relay, error)               { return nil, Supported() }
func (*relay) Addrs() []string                       { return nil }
func (*relay) SetDelay(oneWay, jitter time.Duration) {}
func (*relay) SetState(int, State) error             { return Supported() }
func (*relay) Done() <-chan struct{}                 { return nil }
func (*relay) Close() error                          { return Supported() }
