package process

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/shirou/gopsutil/v4/disk"
)

// diskTempDir returns the system's temporary directory. If that is in memory, where a
// durable commit costs nothing, and the user has not chosen it, it returns
// /var/tmp.
func diskTempDir() string {
	tmp := os.TempDir()
	if os.Getenv("TMPDIR") == "" && inMemory(tmp) {
		const varTmp = "/var/tmp"
		if i, err := os.Stat(varTmp); err == nil && i.IsDir() {
			return varTmp
		}
	}
	return tmp
}

// minFreeBytes is roughly what a stack needs for data and logs.
const minFreeBytes = 256 << 20

// withDiskHint annotates a startup error if dir is missing or nearly full, because the
// servers' own messages are obscure.
func withDiskHint(startErr error, dir string) error {
	const hint = "servers keep their data there: set TMPDIR to a directory with free space"
	usage, err := disk.Usage(dir)
	switch {
	case err != nil:
		return fmt.Errorf("%w; %s", startErr, hint)
	case usage.Free < minFreeBytes:
		return fmt.Errorf("%s has %d MB left, and %s: %w", dir, usage.Free>>20, hint, startErr)
	}
	return startErr
}

// unprivileged returns the user for a server that refuses to run as root; nil
// if we are not root. It checks that this user can enter directory.
func unprivileged(stackDir string) (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	u, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, errUID := strconv.ParseUint(u.Uid, 10, 32)
	gid, errGID := strconv.ParseUint(u.Gid, 10, 32)
	if err := errors.Join(errUID, errGID); err != nil {
		return nil, fmt.Errorf("user nobody: %w", err)
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, checkTraversable(stackDir)
}

// checkTraversable checks that every user can enter path and the directories above it.
func checkTraversable(path string) error {
	for dir := path; ; dir = filepath.Dir(dir) {
		i, err := os.Stat(dir)
		if err != nil {
			return err
		}
		if i.Mode()&0o001 == 0 {
			return fmt.Errorf("%s is not accessible to other users: set TMPDIR to a directory outside it", dir)
		}
		if dir == filepath.Dir(dir) {
			return nil
		}
	}
}
