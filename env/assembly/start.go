package assembly

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/env"
	"lockcost/env/proxy"

	"golang.org/x/sync/errgroup"
)

// Limits that keep a stack within one machine.
const (
	MaxReplicas     = 16
	MaxSentinels    = 15
	MaxRedlockNodes = 9
)

// minSession is the lowest Spec.MinSession that a busy machine can keep alive.
const minSession = 400 * time.Millisecond

const (
	// masterName is the Sentinels' name for the primary.
	masterName = "mymaster"
	// startAttempts limits retries after ErrPortInUse.
	startAttempts = 5

	defaultDownAfter       = 5 * time.Second
	defaultFailoverTimeout = time.Minute
	// delayedFailoverTimeout outlasts any run, and networkFailoverTimeout any failover trial.
	// Once the timeout expires, Sentinel reconfigures replicas to bypass their proxies.
	delayedFailoverTimeout = 24 * time.Hour
	networkFailoverTimeout = 10 * time.Minute
)

// Options configures Start.
type Options struct {
	Dir  string              // the parent of the stack's directory
	Port func() (int, error) // a port to try; nil means FreePort
	// NewHost returns the Host for the stack in the given directory.
	NewHost func(dir string) Host
}

// Check returns an error if no stack can satisfy spec.
func Check(spec env.Spec) error {
	if spec.Replicas < 0 || spec.Replicas > MaxReplicas || spec.Sentinels < 0 || spec.Sentinels > MaxSentinels {
		return fmt.Errorf("cannot start %d replicas and %d Sentinels: at most %d and %d",
			spec.Replicas, spec.Sentinels, MaxReplicas, MaxSentinels)
	}
	if spec.RedlockNodes < 0 || spec.RedlockNodes > MaxRedlockNodes {
		return fmt.Errorf("cannot start %d Redlock nodes: at most %d", spec.RedlockNodes, MaxRedlockNodes)
	}
	for service, n := range spec.Services {
		if err := CheckCount(service, n); err != nil {
			return err
		}
	}
	switch t := spec.Topology; t {
	case "", env.TopologySentinel, env.TopologyCluster:
	default:
		return fmt.Errorf("unknown topology %q: want %s or %s", t, env.TopologySentinel, env.TopologyCluster)
	}
	switch d := spec.Durability; d {
	case "", env.Relaxed, env.Strict:
	default:
		return fmt.Errorf("unknown durability %q: want %s or %s", d, env.Relaxed, env.Strict)
	}
	if session := spec.MinSession; session != 0 && session < minSession {
		return fmt.Errorf("session timeout %v is too short: want at least %v", session, minSession)
	}
	if spec.Delays && spec.Network {
		return errors.New("added RTTs and network faults are mutually exclusive")
	}
	if spec.Network {
		if err := proxy.Supported(); err != nil {
			return fmt.Errorf("network faults: %w", err)
		}
	}
	return nil
}

// CheckCount checks that a stack can have n servers of a service.
func CheckCount(service *env.Service, n int) error {
	switch {
	case n == 0 || n > 0 && n <= service.MaxNodes && n%2 == 1:
		return nil
	case n > 0 && n <= service.MaxNodes:
		return fmt.Errorf("cannot start %d %s nodes: an even number adds no fault tolerance; use %d or %d",
			n, service.Title, n-1, n+1)
	}
	return fmt.Errorf("cannot start %d %s nodes: want an odd number, at most %d", n, service.Title, service.MaxNodes)
}

// Start starts the servers of spec, which must have passed Check, and waits until they are
// ready or ctx is done. On failure it cleans up, and the error names the server that was
// not ready and includes the tail of its log.
func Start(ctx context.Context, spec env.Spec, o Options) (*env.Stack, error) {
	if o.Port == nil {
		o.Port = FreePort
	}
	for attempt := 1; ; attempt++ {
		s, err := start(ctx, spec, o)
		if err == nil {
			return s, nil
		}
		if !errors.Is(err, ErrPortInUse) || attempt == startAttempts {
			return nil, fmt.Errorf("starting a stack: %w", err)
		}
	}
}

func start(ctx context.Context, spec env.Spec, o Options) (_ *env.Stack, err error) {
	dir, err := NewDir(o.Dir)
	if err != nil {
		return nil, err
	}
	b := builder{stack: &stack{dir: dir, host: o.NewHost(dir.Path), port: o.Port}, spec: spec}
	defer func() {
		if err != nil {
			err = errors.Join(err, b.stack.Close())
		}
	}()
	if err := b.allocateAll(); err != nil {
		return nil, err
	}
	if err := b.startNetwork(ctx); err != nil {
		return nil, err
	}
	ctx, b.fail = context.WithCancelCause(ctx)
	b.done = ctx.Done()
	defer b.fail(nil)
	g, gctx := errgroup.WithContext(ctx)
	for _, c := range b.ensembles {
		g.Go(func() error { return b.startService(gctx, c) })
	}
	g.Go(func() error { return b.startRedis(gctx) })
	g.Go(func() error { return b.launchAll(gctx, b.redlockNodes, b.redisConfig) })
	g.Go(func() error { return b.startLedger(gctx) })
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return b.describe(), nil
}

// launch starts a server and waits until it is ready.
func (b *builder) launch(ctx context.Context, srv *server, config string) error {
	srv.config = config
	if err := b.run(ctx, srv); err != nil {
		return err
	}
	return srv.await(ctx, srv.ready)
}

// launchAll launches servers concurrently.
func (b *builder) launchAll(ctx context.Context, servers []*server, config func(*server) string) error {
	return forEach(ctx, servers, func(ctx context.Context, srv *server) error { return b.launch(ctx, srv, config(srv)) })
}

// run starts a server. If it exits before the stack is ready, startup is aborted.
func (b *builder) run(ctx context.Context, srv *server) error {
	if err := b.start(ctx, srv); err != nil {
		if exited := (*exitError)(nil); errors.As(context.Cause(ctx), &exited) {
			return exited // another server's exit canceled this start
		}
		return err
	}
	go func() {
		select {
		case <-srv.process().Exited:
			b.fail(&exitError{srv.exitErr()})
		case <-b.done:
		}
	}()
	return nil
}

// exitError means that a server exited during startup.
type exitError struct{ error }

func (e *exitError) Unwrap() error { return e.error }

// builder starts the servers of one stack.
type builder struct {
	*stack
	spec env.Spec
	fail context.CancelCauseFunc // aborts startup
	done <-chan struct{}         // closed after startup

	deployment

	ledger       *server // nil without one
	ledgerDSN    string
	redlockNodes []*server
	ensembles    []*ensemble
	network      *network // nil without one
}
