package process

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"time"

	"lockcost/env"
	"lockcost/env/internal/assembly"
)

// Attempt is how a server reacted to a configuration.
type Attempt struct {
	Exited bool   // exited on its own before the timeout
	Log    string // its output
}

// TrySentinel runs a Sentinel with the given directives for at most timeout, to find out
// whether it accepts them.
func (p Provider) TrySentinel(ctx context.Context, timeout time.Duration, directives ...string) (a Attempt, err error) {
	program, err := findRedis(p.RedisServer)
	if err != nil {
		return a, err
	}
	inst := env.Instance{Name: "sentinel"}
	if inst.Addr, err = assembly.FreeAddr(); err != nil {
		return a, err
	}
	root, err := p.prunedRoot()
	if err != nil {
		return a, err
	}
	dir, err := assembly.NewDir(root)
	if err != nil {
		return a, err
	}
	defer func() { err = errors.Join(err, dir.Remove()) }()
	runner, err := host{programs: programs{redis: program}, stackDir: dir.Path}.Prepare(&inst, env.KindSentinel, nil)
	if err != nil {
		return a, err
	}
	proc, err := runner.Start(ctx, assembly.RedisDirectives(inst)+strings.Join(directives, "\n")+"\n")
	if err != nil {
		return a, err
	}
	select {
	case <-proc.Exited:
		return Attempt{Exited: true, Log: runner.Log()}, nil
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	_ = proc.Signal(syscall.SIGKILL) // it may have exited meanwhile
	<-proc.Exited
	return Attempt{Log: runner.Log()}, context.Cause(ctx)
}
