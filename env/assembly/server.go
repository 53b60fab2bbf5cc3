package assembly

import (
	"errors"
	"fmt"
	"sync"
	"syscall"
	"time"

	"lockcost/env"
)

const (
	// killTimeout limits the wait for a killed server to end. The kernel may need
	// a while to free the memory and the files of a large one.
	killTimeout = 10 * time.Second
	// quitTimeout limits the wait for a server that may end by itself. A paused
	// one does not.
	quitTimeout = 5 * time.Second
)

type server struct {
	env.Instance
	kind    env.Kind
	service *env.Service // nil for Redis, Sentinels and the ledger
	runner  Runner
	config  string // what its Command needs
	ready   probe

	mu   sync.Mutex
	proc *Process // the latest; nil before the first start
}

// node describes the server as it is now.
func (srv *server) node() env.Node {
	n := env.Node{Name: srv.Name, Kind: srv.kind, Service: srv.service, Addr: srv.Addr}
	if proc := srv.process(); proc != nil {
		n.PID, n.Container = proc.PID, proc.Container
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
	if proc == nil {
		return false
	}
	select {
	case <-proc.Exited:
		return false
	default:
		return true
	}
}

func (srv *server) signal(s syscall.Signal) error {
	if err := srv.process().Signal(s); err != nil {
		return fmt.Errorf("%s: sending %v: %w", srv.Name, s, err)
	}
	return nil
}

// kill kills the server and waits until it is gone. It does nothing if the
// server is not running.
func (srv *server) kill() error {
	if !srv.running() {
		return nil
	}
	err := srv.signal(syscall.SIGKILL) // it may have ended meanwhile
	select {
	case <-srv.process().Exited:
		return nil
	case <-time.After(killTimeout):
		return errors.Join(fmt.Errorf("%s has not ended %v after SIGKILL", srv.Name, killTimeout), err)
	}
}

// stop ends the server for good. If it is a process with shared memory, it gets
// the chance to remove that; a container's shared memory ends with it.
func (srv *server) stop() error {
	if srv.service != nil && srv.service.QuitSignal != 0 && srv.running() && srv.process().Container == "" {
		_ = srv.signal(srv.service.QuitSignal)
		select {
		case <-srv.process().Exited:
		case <-time.After(quitTimeout):
		}
	}
	return srv.kill()
}

// exitErr says why a server ended that nobody killed, with the last lines of
// its log. It wraps ErrPortInUse if that is the reason.
func (srv *server) exitErr() error {
	log := srv.runner.Log()
	if IsPortInUse(log) {
		return fmt.Errorf("%s on %s: %w%s", srv.Name, srv.Addr, ErrPortInUse, logTail(log))
	}
	return fmt.Errorf("%s %s%s", srv.Name, srv.process().ExitReason(), logTail(log))
}
