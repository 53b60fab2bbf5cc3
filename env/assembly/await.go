package assembly

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const pollInterval = 10 * time.Millisecond

// probe returns nil if a server is ready, otherwise what is still missing.
type probe func(context.Context) error

// await polls until ready returns nil. It fails if the server ends first. If
// ctx ends first, the error says what was still missing.
func (srv *server) await(ctx context.Context, ready probe) error {
	// If our server ends, stop the probe: it may be waiting for another program
	// that took the port.
	probeCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	exited := srv.process().Exited
	go func() {
		select {
		case <-exited:
			cancel()
		case <-probeCtx.Done():
		}
	}()
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	var last error
	for {
		err := ready(probeCtx)
		if err == nil {
			return nil
		}
		// A cancelled probe says nothing about the server.
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-exited:
			return srv.exitErr()
		case <-ctx.Done():
			return srv.notReady(ctx, last)
		case <-tick.C:
		}
	}
}

// notReady returns the error for a server that was not ready before ctx ended.
func (srv *server) notReady(ctx context.Context, last error) error {
	cause := context.Cause(ctx)
	if exited := (*exitError)(nil); errors.As(cause, &exited) {
		return exited
	}
	if errors.Is(cause, context.Canceled) {
		return fmt.Errorf("waiting for %s: %w", srv.Name, cause)
	}
	return fmt.Errorf("%s on %s: %w: %w%s", srv.Name, srv.Addr, cause, last, logTail(srv.runner.Log()))
}
