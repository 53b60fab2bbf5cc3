// Package container starts a stack of real servers in Docker containers,
// through testcontainers: a Redis primary, its replicas, their Sentinels, a
// MySQL or MariaDB for the ledger, and other lock services. Each server has its
// own container, with its data in a volume that is removed with it.
//
// The official images work, and so does any image that has the servers and a
// shell, because we replace the entrypoints.
//
// The servers use the host's network, like processes, so that nothing is
// between them and their clients.
//
// Close removes the containers and their volumes. If the driver is killed,
// testcontainers' reaper removes them. Without the reaper's image, our next
// start does.
package container

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/env"
	"lockcost/env/internal/assembly"

	"github.com/moby/moby/client"
)

// readyTimeout bounds startup, excluding image pulls. On a busy machine, MySQL needs most of a minute to create its
// system tables, and ZooKeeper as long to elect a leader.
const readyTimeout = 2 * time.Minute

// Backend starts stacks in containers. The zero value is ready.
type Backend struct {
	// RedisImage is the image for Redis and Sentinel. "" means
	// $LOCKCOST_REDIS_IMAGE, or else DefaultRedisImage.
	RedisImage string
	// LedgerImage is the image for the ledger. "" means $LOCKCOST_LEDGER_IMAGE,
	// or else DefaultLedgerImage.
	LedgerImage string
	// ServiceImages has the images for other lock services, by the service's
	// name. A missing one means $LOCKCOST_<NAME>_IMAGE, or else the service's
	// own.
	ServiceImages map[string]string
	// Progress is called before steps that can take long; it may be nil.
	Progress func(step string)

	timeout time.Duration // 0 means readyTimeout
}

var _ env.Backend = Backend{}

// Start pulls missing images, starts the servers of spec, and waits up to two minutes until
// they are ready. It returns an *UnavailableError if there is no Docker engine and a
// *MissingImageError if a pull fails. Other errors name the server that was not ready and
// include the tail of its log.
func (p Backend) Start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	if err := spec.Check(); err != nil {
		return nil, err
	}
	cli, dir, err := p.engine(ctx, spec)
	if err != nil {
		return nil, err
	}
	tc, err := newDockerProvider(cli)
	if err != nil {
		return nil, err
	}
	timeout := cmp.Or(p.timeout, readyTimeout)
	errTimeout := fmt.Errorf("not ready after %v", timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
	defer cancel()
	s, err := assembly.Start(ctx, spec, dir, func(stackDir string) assembly.Host {
		h := &host{cli: cli, tc: tc, stackDir: stackDir, image: p.image, pin: spec.Pin}
		h.ctx, h.cancel = context.WithCancel(context.Background())
		return h
	})
	if errors.Is(err, errTimeout) {
		return nil, fmt.Errorf("%w\nIf the server is running, this machine cannot reach it: enable host networking in "+
			"Docker Desktop's settings, or use an engine that is not rootless", err)
	}
	if err != nil {
		return nil, err
	}
	s.Backend = "container"
	s.Notes = append(s.Notes, p.note(ctx, cli, spec))
	if slices.ContainsFunc(s.Nodes, func(n env.Node) bool { return n.PID != 0 }) { // false if the engine runs in a VM
		s.Pinned = spec.Pin
	}
	return s, nil
}

// engine connects to Docker, pulls missing images and prunes orphaned stacks. dir is the
// engine's state directory.
func (p Backend) engine(ctx context.Context, spec env.Spec) (cli *client.Client, dir string, err error) {
	if cli, err = findEngine(ctx); err != nil {
		return nil, "", err
	}
	configureReaper(ctx, cli)
	for _, image := range p.images(spec) {
		if err := p.ensure(ctx, cli, image); err != nil {
			return nil, "", err
		}
	}
	if dir, err = stateDir(cli.DaemonHost()); err != nil {
		return nil, "", err
	}
	if _, err := prune(ctx, cli, dir, p.progress); err != nil {
		p.progress(fmt.Sprintf("removing orphaned containers: %v", err))
	}
	return cli, dir, context.Cause(ctx)
}

func (p Backend) progress(step string) {
	if p.Progress != nil {
		p.Progress(step)
	}
}
