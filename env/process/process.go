// Package process starts a stack of real servers as child processes on loopback. Each
// stack has its own ports and a private directory. Proxies run as processes on the same
// CPUs as the servers.
//
// A server that is not installed is fetched, if package programs can do that. No server runs as root: if the
// driver does, they run as the user nobody.
//
// If the driver is killed, its servers die with it, and the next start removes the
// directory.
package process

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/shirou/gopsutil/v4/disk"

	"lockcost/env"
	"lockcost/env/internal/assembly"
	"lockcost/env/placement"
	"lockcost/env/programs"
)

// readyTimeout bounds startup, including retries. MySQL needs most of a minute to create its system tables on a busy
// machine.
const readyTimeout = 2 * time.Minute

// Backend starts stacks as child processes. The zero value is ready.
type Backend struct {
	// RedisServer is the program to run instead of redis-server, for Sentinels
	// too: a path or a name. "" means $LOCKCOST_REDIS_SERVER, or else the
	// installed Redis or Valkey.
	RedisServer string
	// Tools are other programs that the caller needs. Start fetches the missing ones together with the servers.
	Tools []programs.Program
	// Notify gets the sentence that announces a fetch. If it is nil, the sentence goes to standard error.
	Notify func(string)
}

var _ env.Backend = Backend{}

// Start starts the servers of spec and waits up to 2 minutes until they are ready. The error names the server that was
// not ready and includes the tail of its log. It is a *programs.MissingError if a program could not be had.
func (p Backend) Start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	if err := spec.Check(); err != nil {
		return nil, err
	}
	if err := programs.Ensure(ctx, p.Notify, p.programs(spec)...); err != nil {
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
		return host{p, stackDir, pin}
	})
	if err != nil {
		return nil, withDiskHint(err, dir)
	}
	stack.Backend = "process"
	stack.Pinned = pin
	return stack, nil
}

// program returns the program of a server. service is nil for Redis, Sentinel and a MySQL ledger.
func (p Backend) program(kind env.Kind, service *env.ServerKind) programs.Finder {
	override := cmp.Or(p.RedisServer, os.Getenv(redisVariable))
	switch {
	case service != nil:
		return service.Program
	case kind == env.KindLedger:
		return programs.MySQLServer
	case override != "":
		return chosenRedis(override)
	}
	return programs.RedisServer
}

// programs returns the programs of the servers of spec, and the tools.
func (p Backend) programs(spec env.Spec) (all []programs.Finder) {
	if !spec.NoRedis || spec.RedlockNodes > 0 {
		all = append(all, p.program(env.KindRedis, nil))
	}
	if spec.Ledger {
		all = append(all, p.program(env.KindLedger, spec.LedgerService))
	}
	for _, service := range spec.Services.Enabled() {
		all = append(all, service.Program)
	}
	for _, tool := range p.Tools {
		all = append(all, tool)
	}
	return all
}

// redisVariable names the program to run instead of redis-server.
const redisVariable = "LOCKCOST_REDIS_SERVER"

// chosenRedis is the path or the name of a program that the user has chosen in place of redis-server.
type chosenRedis string

func (c chosenRedis) Find() (string, error) {
	path, err := exec.LookPath(string(c))
	if err != nil {
		return "", fmt.Errorf("--redis-server or $%s: %w", redisVariable, err)
	}
	return filepath.Abs(path)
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
// servers' own messages are obscure. dir must be accessible to every user, since the servers run as nobody when
// lockcost runs as root.
func withDiskHint(startErr error, dir string) error {
	usage, err := disk.Usage(dir)
	if err != nil || usage.Free < minFreeBytes || errors.Is(startErr, syscall.EACCES) {
		return fmt.Errorf("%w; servers keep their data in %s: set TMPDIR to a directory that has %d MB free "+
			"and that every user can enter", startErr, dir, minFreeBytes>>20)
	}
	return startErr
}
