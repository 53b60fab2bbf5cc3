package assembly

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/gofrs/flock"
)

const (
	dirPrefix = "lockcost-stack-"
	lockFile  = "lock"
	// lockGracePeriod protects a new directory from Prune until its owner has created the lock
	// file.
	lockGracePeriod = time.Minute
	// dirAttempts limits retries when a concurrent Prune removes a new directory before it is
	// locked.
	dirAttempts = 10
)

// Dir is a stack's private directory. Its owner holds a flock, which the kernel releases
// even after a crash, so Prune can detect orphans.
type Dir struct {
	Path string
	lock *flock.Flock
}

// NewDir creates and locks a directory in dir.
func NewDir(dir string) (*Dir, error) {
	for range dirAttempts {
		f, err := tryNewDir(dir)
		if err != nil {
			return nil, fmt.Errorf("creating the stack directory: %w", err)
		}
		if f != nil {
			return f, nil
		}
	}
	return nil, fmt.Errorf("creating the stack directory in %s: removed by another process %d times", dir, dirAttempts)
}

// tryNewDir returns nil, nil if a concurrent Prune removed the directory.
func tryNewDir(dir string) (*Dir, error) {
	path, err := os.MkdirTemp(dir, dirPrefix)
	if err != nil {
		return nil, err
	}
	// Servers that run as another user must be able to enter it.
	if err := os.Chmod(path, 0o711); err != nil {
		return nil, err
	}
	f := &Dir{Path: path, lock: flock.New(filepath.Join(path, lockFile))}
	ok, err := f.lock.TryLock()
	if errors.Is(err, fs.ErrNotExist) || (err == nil && (!ok || !f.holdsLock())) {
		return nil, nil
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path))
	}
	return f, nil
}

// holdsLock reports whether the locked file still exists in the directory.
func (f *Dir) holdsLock() bool {
	held, err := f.lock.Stat()
	if err != nil {
		return false
	}
	onDisk, err := os.Stat(f.lock.Path())
	return err == nil && os.SameFile(held, onDisk)
}

// Remove deletes the directory and releases its lock.
func (f *Dir) Remove() error {
	return errors.Join(os.RemoveAll(f.Path), f.lock.Close())
}

// Prune removes the orphaned stack directories in dir and returns their number. It first
// calls cleanup for each, to release resources held elsewhere. A directory that cannot be
// cleaned up or removed is left for the next call.
func Prune(dir string, cleanup func(dir string) error) (removed int) {
	entries, _ := os.ReadDir(dir) // not Glob: dir may contain metacharacters
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), dirPrefix) {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if release, ok := lockIfOrphaned(path); ok {
			if cleanup(path) == nil && os.RemoveAll(path) == nil {
				removed++
			}
			release()
		}
	}
	return removed
}

// lockIfOrphaned locks a directory of the current user whose owner has exited.
func lockIfOrphaned(path string) (release func(), ok bool) {
	i, err := os.Lstat(path)
	if err != nil || !i.IsDir() {
		return nil, false
	}
	if st, ok := i.Sys().(*syscall.Stat_t); !ok || int(st.Uid) != os.Geteuid() {
		return nil, false // another user's
	}
	file := filepath.Join(path, lockFile)
	if _, err := os.Lstat(file); err != nil {
		return func() {}, time.Since(i.ModTime()) > lockGracePeriod
	}
	lock := flock.New(file, flock.SetFlag(os.O_RDWR)) // without O_CREATE
	if ok, err := lock.TryLock(); err != nil || !ok {
		return nil, false
	}
	return func() { _ = lock.Close() }, true
}
