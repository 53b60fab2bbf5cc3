package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"

	"lockcost/env"
	"lockcost/env/proxy"
)

// stack owns the servers and proxies of a running stack.
type stack struct {
	dir  *Dir
	host Host

	// mu is locked for reading while a server starts, so that Close waits for
	// it.
	mu      sync.RWMutex
	servers []*server
	proxies []*proxy.Process
	closed  bool
	err     error // what Close returned
}

var _ env.Faults = (*stack)(nil)

var errClosed = errors.New("the stack is closed")

// start starts or restarts a server without waiting for readiness.
func (s *stack) start(ctx context.Context, srv *server) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return fmt.Errorf("%s: %w", srv.Name, errClosed)
	}
	if err := srv.checkPeerPorts(); err != nil {
		return fmt.Errorf("%s: %w", srv.Name, err)
	}
	proc, err := srv.runner.Start(ctx, srv.config)
	if err != nil {
		return fmt.Errorf("%s: %w", srv.Name, err)
	}
	srv.mu.Lock()
	defer srv.mu.Unlock()
	srv.proc = proc
	return nil
}

// checkPeerPorts checks that the peer ports are free. ZooKeeper binds one of them only
// when it becomes the leader, and keeps running if that fails.
func (srv *server) checkPeerPorts() error {
	for _, addr := range srv.Peers {
		l, err := net.Listen("tcp4", addr)
		if err != nil {
			return fmt.Errorf("peer address %s: %w: %w", addr, ErrPortInUse, err)
		}
		if err := l.Close(); err != nil {
			return err
		}
	}
	return nil
}

// Close kills all servers and proxies and removes their files. A graceful shutdown would
// only make Redis save data that is about to be deleted.
func (s *stack) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return s.err
	}
	s.closed = true
	errs := []error{checkAll(s.servers, (*server).stop)}
	for _, p := range s.proxies {
		errs = append(errs, p.Close())
	}
	cleanupErr := s.host.Close()
	if cleanupErr == nil {
		cleanupErr = s.dir.Remove()
	} else { // unlock, so that the next Prune retries
		cleanupErr = errors.Join(cleanupErr, s.dir.lock.Close())
	}
	s.err = errors.Join(append(errs, cleanupErr)...)
	return s.err
}

func (s *stack) Pause(node string) error     { return s.signal(node, syscall.SIGSTOP) }
func (s *stack) Resume(node string) error    { return s.signal(node, syscall.SIGCONT) }
func (s *stack) Terminate(node string) error { return s.signal(node, syscall.SIGTERM) }

func (s *stack) Kill(node string) error {
	return s.withRunning(node, func(srv *server) error {
		if srv.kind == env.KindLedger { // after a failover, no restart would remove its shared memory
			return srv.stop()
		}
		return srv.kill()
	})
}

func (s *stack) signal(node string, sig syscall.Signal) error {
	return s.withRunning(node, func(srv *server) error { return srv.signal(sig) })
}

func (s *stack) withRunning(node string, fn func(*server) error) error {
	srv, err := s.server(node)
	if err != nil {
		return err
	}
	if !srv.running() {
		return fmt.Errorf("%s is not running", node)
	}
	return fn(srv)
}

func (s *stack) Restart(ctx context.Context, node string) (env.Node, error) {
	srv, err := s.server(node)
	if err != nil {
		return env.Node{}, err
	}
	if srv.running() {
		return env.Node{}, fmt.Errorf("%s is already running", node)
	}
	if err := s.start(ctx, srv); err != nil {
		return env.Node{}, fmt.Errorf("restarting %w", err)
	}
	if err := srv.await(ctx, srv.ready); err != nil {
		return env.Node{}, fmt.Errorf("restarting: %w", err)
	}
	return srv.node(), nil
}

func (s *stack) server(name string) (*server, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return nil, fmt.Errorf("%s: %w", name, errClosed)
	}
	for _, srv := range s.servers {
		if srv.Name == name {
			return srv, nil
		}
	}
	return nil, fmt.Errorf("the stack has no node %q", name)
}
