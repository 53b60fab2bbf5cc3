package process

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/internal/assembly"
)

// Single is a standalone Redis or Sentinel with a custom configuration.
type Single struct {
	Addr     string
	Exited   <-chan struct{} // closed when it has exited
	runner   assembly.Runner
	proc     *assembly.Process
	stackDir *assembly.Dir
}

// StartSingle starts a server of this kind on a loopback port, with these lines
// of configuration. It does not wait until the server answers.
func (p Provider) StartSingle(ctx context.Context, kind env.Kind, port int, lines ...string) (_ *Single, err error) {
	programs, err := findPrograms(env.Spec{}, p.RedisServer)
	if err != nil {
		return nil, err
	}
	dir, err := p.prunedRoot()
	if err != nil {
		return nil, err
	}
	s := &Single{Addr: assembly.Loopback(port)}
	if s.stackDir, err = assembly.NewDir(dir); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.stackDir.Remove())
		}
	}()
	inst := env.Instance{Name: string(kind), Addr: s.Addr}
	if s.runner, err = (host{programs: programs, stackDir: s.stackDir.Path}).Prepare(&inst, kind, nil); err != nil {
		return nil, err
	}
	if s.proc, err = s.runner.Start(ctx, assembly.RedisDirectives(inst)+strings.Join(lines, "\n")+"\n"); err != nil {
		return nil, err
	}
	s.Exited = s.proc.Exited
	return s, nil
}

// Log returns the end of the server's output.
func (s *Single) Log() string { return s.runner.Log() }

// Close kills the server and removes its files.
func (s *Single) Close() error {
	if !child.Wait(s.Exited, 0) { // otherwise the PID may have been reused
		_ = s.proc.Signal(syscall.SIGKILL) // it may have exited meanwhile
		<-s.Exited
	}
	return s.stackDir.Remove()
}

// Attempt is how a server reacted to a configuration.
type Attempt struct {
	Exited bool   // exited on its own before the timeout
	Log    string // its output
}

// TrySentinel runs a Sentinel with the given directives for at most timeout, to find out
// whether it accepts them.
func (p Provider) TrySentinel(ctx context.Context, timeout time.Duration, directives ...string) (a Attempt, err error) {
	port, err := assembly.FreePort()
	if err != nil {
		return a, err
	}
	s, err := p.StartSingle(ctx, env.KindSentinel, port, directives...)
	if err != nil {
		return a, err
	}
	select {
	case <-s.Exited:
		a.Exited = true
	case <-time.After(timeout):
	case <-ctx.Done():
		err = context.Cause(ctx)
	}
	a.Log = s.Log()
	return a, errors.Join(err, s.Close())
}
