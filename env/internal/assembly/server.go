package assembly

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/poll"
)

const (
	// killTimeout bounds the wait after SIGKILL. Freeing the memory of a large server takes a
	// while.
	killTimeout = 10 * time.Second
	// quitTimeout bounds the wait after ServerKind.QuitSignal, which a paused server does not
	// handle.
	quitTimeout = 5 * time.Second
)

type server struct {
	env.Instance
	kind    env.Kind
	service *env.ServerKind // nil for Redis, Sentinels and a MySQL ledger
	runner  Runner
	config  string                      // passed to Runner.Start
	ready   func(context.Context) error // returns why the server is not ready
	primary *server                     // the initial primary of a Redis replica, or else nil

	mu   sync.Mutex
	proc *Process // the latest process; nil before the first start
}

// node describes the server as it is now.
func (srv *server) node() env.Node {
	n := env.Node{Name: srv.Name, Kind: srv.kind, Service: srv.service, Addr: srv.Addr}
	if proc := srv.process(); proc != nil {
		n.PID = proc.PID
		n.Container = proc.Container
	}
	return n
}

func (srv *server) process() *Process {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	return srv.proc
}

func (srv *server) running() bool {
	proc := srv.process()
	return proc != nil && !child.Wait(proc.Exited, 0)
}

func (srv *server) signal(s syscall.Signal) error {
	if err := srv.process().Signal(s); err != nil {
		return fmt.Errorf("%s: sending %v: %w", srv.Name, s, err)
	}
	return nil
}

// kill sends SIGKILL and waits for the exit. It is idempotent.
func (srv *server) kill() error {
	if !srv.running() {
		return nil
	}
	err := srv.signal(syscall.SIGKILL) // it may have just exited
	if !child.Wait(srv.process().Exited, killTimeout) {
		return errors.Join(fmt.Errorf("%s is still running %v after SIGKILL", srv.Name, killTimeout), err)
	}
	return nil
}

// stop shuts the server down, giving a process the chance to remove its shared memory
// first.
func (srv *server) stop() error {
	if srv.service != nil && srv.service.QuitSignal != 0 && srv.running() && srv.process().Container == "" {
		_ = srv.signal(srv.service.QuitSignal)
		child.Wait(srv.process().Exited, quitTimeout)
	}
	return srv.kill()
}

// await polls until ready returns nil. It fails if the server exits, or with the last
// probe error if ctx is done.
func (srv *server) await(ctx context.Context, ready func(context.Context) error) error {
	// Cancel the probe on exit: it may be blocked on another program that bound the port.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go srv.onExit(ctx, cancel)
	err := poll.Until(ctx, poll.NoTimeout, func() error { return ready(ctx) })
	switch cause := context.Cause(ctx); {
	case err == nil:
		return nil
	case isExit(cause):
		return cause
	case errors.Is(cause, context.Canceled):
		return fmt.Errorf("waiting for %s: %w", srv.Name, cause)
	}
	return fmt.Errorf("%s on %s: %w%s", srv.Name, srv.Addr, err, logTail(srv.runner.Log()))
}

// exitError means that a server exited while we waited for it or for another.
type exitError struct{ error }

func (e exitError) Unwrap() error { return e.error }

func isExit(err error) bool { return errors.As(err, new(exitError)) }

// onExit calls fail if the server exits before ctx is done. The error has the tail of the
// log, and wraps ErrPortInUse if that was the cause.
func (srv *server) onExit(ctx context.Context, fail func(error)) {
	proc := srv.process()
	select {
	case <-ctx.Done():
		return
	case <-proc.Exited:
	}
	if log := srv.runner.Log(); isPortInUse(log) {
		fail(exitError{fmt.Errorf("%s on %s: %w%s", srv.Name, srv.Addr, ErrPortInUse, logTail(log))})
	} else {
		fail(exitError{fmt.Errorf("%s %s%s", srv.Name, proc.ExitReason(), logTail(log))})
	}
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

// checkAll checks all servers concurrently and joins the errors.
func checkAll(servers []*server, check func(*server) error) error {
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, srv := range servers {
		wg.Go(func() {
			if err := check(srv); err != nil {
				errs[i] = fmt.Errorf("%s: %w", srv.Name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}
