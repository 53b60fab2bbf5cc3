package assembly

import (
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"lockcost/env"
	"lockcost/env/child"
)

const (
	// killTimeout bounds the wait after SIGKILL. Freeing the memory of a large server takes a
	// while.
	killTimeout = 10 * time.Second
	// quitTimeout bounds the wait after Service.QuitSignal, which a paused server does not
	// handle.
	quitTimeout = 5 * time.Second
)

type server struct {
	env.Instance
	kind    env.Kind
	service *env.Service // nil for Redis, Sentinels and a MySQL ledger
	runner  Runner
	config  string // passed to Runner.Start
	ready   probe
	primary *server // the initial primary of a Redis replica, or else nil

	mu   sync.Mutex
	proc *Process // the latest; nil before the first start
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

// exitErr describes an unexpected exit, with the tail of the log. It wraps ErrPortInUse if
// that was the cause.
func (srv *server) exitErr() error {
	log := srv.runner.Log()
	if IsPortInUse(log) {
		return fmt.Errorf("%s on %s: %w%s", srv.Name, srv.Addr, ErrPortInUse, logTail(log))
	}
	return fmt.Errorf("%s %s%s", srv.Name, srv.process().ExitReason(), logTail(log))
}
