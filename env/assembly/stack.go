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

// stack has the servers of one stack, and what runs them.
type stack struct {
	folder *Folder
	host   Host
	ports  ports

	// mu is locked for reading while a server starts, so that Close waits for
	// it.
	mu      sync.RWMutex
	servers []*server
	links   []*proxy.Process
	closed  bool
	err     error // what Close returned
}

var _ env.Faults = (*stack)(nil)

var errClosed = errors.New("the stack is closed")

// place chooses a server's addresses and folder, unless the stack has been
// closed.
func (s *stack) place(name string, kind env.Kind, service *env.Service) (*server, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, fmt.Errorf("%s: %w", name, errClosed)
	}
	v := &server{kind: kind, service: service}
	switch kind {
	case env.KindRedis:
		v.answers = v.redisAnswers
	case env.KindSentinel:
		v.answers = v.sentinelAnswers
	}
	var err error
	if v.Place, err = s.ports.give(name, service); err == nil {
		v.unit, err = s.host.Place(&v.Place, kind, service)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	s.servers = append(s.servers, v)
	return v, nil
}

// start starts a server, for the first time or again, unless the stack has been
// closed. It does not wait until the server answers.
func (s *stack) start(ctx context.Context, v *server) error {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return fmt.Errorf("%s: %w", v.Name, errClosed)
	}
	if err := v.peersAreFree(); err != nil {
		return fmt.Errorf("%s: %w", v.Name, err)
	}
	life, err := v.unit.Start(ctx, v.text)
	if err != nil {
		return fmt.Errorf("%s: %w", v.Name, err)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.life = life
	return nil
}

// peersAreFree checks the ports that v offers to other servers. ZooKeeper uses
// one of them only when it becomes the leader, and keeps running if that fails.
func (v *server) peersAreFree() error {
	for _, addr := range v.Peers {
		l, err := net.Listen("tcp4", addr)
		if err != nil {
			return fmt.Errorf("its address %s for other servers: %w: %w", addr, ErrPortTaken, err)
		}
		if err := l.Close(); err != nil {
			return err
		}
	}
	return nil
}

// addLinks makes Close end these links too. If the stack is already closed, it
// ends them at once.
func (s *stack) addLinks(p *proxy.Process) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errors.Join(fmt.Errorf("links: %w", errClosed), p.Close())
	}
	s.links = append(s.links, p)
	return nil
}

// Close ends every server and link and removes their files. It does not ask the
// servers to stop, because their data is removed too, and Redis would save it
// first.
func (s *stack) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return s.err
	}
	s.closed = true
	var ending []func() error
	for _, v := range s.servers {
		ending = append(ending, v.end)
	}
	for _, p := range s.links {
		ending = append(ending, p.Close)
	}
	errs := make([]error, len(ending))
	var wg sync.WaitGroup
	for i, end := range ending {
		wg.Go(func() { errs[i] = end() })
	}
	wg.Wait()
	left := s.host.Close()
	if left == nil {
		left = s.folder.Remove()
	} else { // the next sweep tries again, even one of this driver
		left = errors.Join(left, s.folder.lock.Close())
	}
	s.err = errors.Join(append(errs, left)...)
	return s.err
}

// Pause is part of env.Faults.
func (s *stack) Pause(node string) error {
	return s.do(node, func(v *server) error { return v.signal(syscall.SIGSTOP) })
}

// Resume is part of env.Faults.
func (s *stack) Resume(node string) error {
	return s.do(node, func(v *server) error { return v.signal(syscall.SIGCONT) })
}

// Terminate is part of env.Faults.
func (s *stack) Terminate(node string) error {
	return s.do(node, func(v *server) error { return v.signal(syscall.SIGTERM) })
}

// Kill is part of env.Faults.
func (s *stack) Kill(node string) error { return s.do(node, (*server).kill) }

// do calls a function for a node that is running.
func (s *stack) do(node string, what func(*server) error) error {
	v, err := s.server(node)
	if err != nil {
		return err
	}
	if !v.running() {
		return fmt.Errorf("%s does not run", node)
	}
	return what(v)
}

func (s *stack) Restart(ctx context.Context, node string) (env.Node, error) {
	v, err := s.server(node)
	if err != nil {
		return env.Node{}, err
	}
	if v.running() {
		return env.Node{}, fmt.Errorf("%s runs already", node)
	}
	if err := s.start(ctx, v); err != nil {
		return env.Node{}, fmt.Errorf("restarting %w", err)
	}
	if err := v.await(ctx, v.answers); err != nil {
		return env.Node{}, fmt.Errorf("restarting: %w", err)
	}
	return v.node(), nil
}

func (s *stack) server(name string) (*server, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		return nil, fmt.Errorf("%s: %w", name, errClosed)
	}
	for _, v := range s.servers {
		if v.Name == name {
			return v, nil
		}
	}
	return nil, fmt.Errorf("the stack has no node %q", name)
}
