package assembly

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

const pollInterval = 10 * time.Millisecond

// A probe returns nil if a server is ready, or else the reason why it is not.
type probe func(context.Context) error

// await polls until ready returns nil. It fails if the server exits, or with the last
// probe error if ctx is done.
func (srv *server) await(ctx context.Context, ready probe) error {
	// Cancel the probe on exit: it may be blocked on another program that bound the port.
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
		// A canceled probe says nothing about the server.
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

// awaitAll waits until check has succeeded on each of the servers.
func awaitAll(ctx context.Context, servers []*server, check func(context.Context, *server) error) error {
	return forEach(ctx, servers, func(ctx context.Context, srv *server) error {
		return srv.await(ctx, func(ctx context.Context) error { return check(ctx, srv) })
	})
}

// forEach calls fn for all servers concurrently. The first error cancels the rest.
func forEach(ctx context.Context, servers []*server, fn func(context.Context, *server) error) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, srv := range servers {
		g.Go(func() error { return fn(ctx, srv) })
	}
	return g.Wait()
}
