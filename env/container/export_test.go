package container

import (
	"context"
	"time"
)

// StateDir is tested without an engine.
var StateDir = stateDir

// Clean does what each start does first: it removes the stacks of killed drivers.
// It returns their number.
func Clean(ctx context.Context) (removed int, err error) {
	cli, err := findEngine(ctx)
	if err != nil {
		return 0, err
	}
	defer cli.Close()
	dir, err := stateDir(cli.DaemonHost())
	if err != nil {
		return 0, err
	}
	return prune(ctx, cli, dir, func(string) {})
}

// WithTimeout sets the time limit of a start.
func (p Backend) WithTimeout(d time.Duration) Backend {
	p.timeout = d
	return p
}
