// Package process starts a stack of real servers as child processes on loopback. Each
// stack has its own ports and a private directory. Proxies run as processes on the same
// CPUs as the servers.
//
// If the driver is killed, its servers die with it, and the next start removes the
// directory.
package process

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"lockcost/env"
	"lockcost/env/internal/assembly"
	"lockcost/env/placement"

	"github.com/shirou/gopsutil/v4/disk"
)

// readyTimeout bounds startup, including retries.
const readyTimeout = 30 * time.Second

// Provider starts stacks as child processes. The zero value is ready.
type Provider struct {
	// RedisServer is the program to run instead of redis-server, for Sentinels
	// too: a path or a name. "" means $LOCKCOST_REDIS_SERVER, or else the
	// installed redis-server.
	RedisServer string
}

var _ env.Provider = Provider{}

// Start starts the servers of spec and waits up to 30 s until they are ready. The error
// names the server that was not ready and includes the tail of its log.
func (p Provider) Start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	if err := spec.Check(); err != nil {
		return nil, err
	}
	dir, err := filepath.Abs(diskTempDir())
	if err != nil {
		return nil, err
	}
	assembly.Prune(dir, func(string) error { return nil })
	pin := spec.Pin
	if _, err := placement.Allowed(); errors.Is(err, errors.ErrUnsupported) {
		pin = nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, readyTimeout, fmt.Errorf("not ready after %v", readyTimeout))
	defer cancel()
	stack, err := assembly.Start(ctx, spec, dir, func(stackDir string) assembly.Host {
		return host{p.RedisServer, stackDir, pin}
	})
	if err != nil {
		return nil, withDiskHint(err, dir)
	}
	stack.Provider = "process"
	stack.Pinned = pin
	return stack, nil
}

// FreeAddr returns a loopback address for a server that the caller starts. Neither an outgoing
// connection nor a stack of this process will take its port.
func FreeAddr() (string, error) { return assembly.FreeAddr() }

// diskTempDir returns the system's temporary directory. If that is in memory, where a
// durable commit costs nothing, and the user has not chosen it, it returns /var/tmp.
func diskTempDir() string {
	tmp, err := disk.Usage(os.TempDir())
	inMemory := err == nil && (tmp.Fstype == "tmpfs" || tmp.Fstype == "ramfs")
	if _, err := os.Stat("/var/tmp"); err == nil && inMemory && os.Getenv("TMPDIR") == "" {
		return "/var/tmp"
	}
	return os.TempDir()
}

// minFreeBytes is roughly what a stack needs for data and logs.
const minFreeBytes = 256 << 20

// withDiskHint adds advice to a startup error if dir may have caused it by being full or inaccessible, because the
// servers' own messages are obscure. dir must be accessible to every user, since some servers run as nobody when
// lockcost runs as root.
func withDiskHint(startErr error, dir string) error {
	usage, err := disk.Usage(dir)
	if err != nil || usage.Free < minFreeBytes || errors.Is(startErr, fs.ErrPermission) {
		return fmt.Errorf("%w; servers keep their data in %s: set TMPDIR to a directory that has %d MB free "+
			"and that every user can enter", startErr, dir, minFreeBytes>>20)
	}
	return startErr
}
