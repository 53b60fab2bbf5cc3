package assembly

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/gofrs/flock"
)

const (
	dirPrefix = "lockcost-stack-"
	lockFile  = "lock"
	// newSuffix ends the name of a new directory until it is locked, so that Prune skips it.
	newSuffix = ".new"
)

// Dir is a stack's private directory. Its owner holds a flock, which the kernel releases
// even after a crash, so Prune can detect orphans.
type Dir struct {
	Path string
	lock *flock.Flock
}

// NewDir creates and locks a directory in dir.
func NewDir(dir string) (*Dir, error) {
	path, err := os.MkdirTemp(dir, dirPrefix+"*"+newSuffix)
	if err != nil {
		return nil, fmt.Errorf("creating the stack directory: %w", err)
	}
	f := &Dir{Path: strings.TrimSuffix(path, newSuffix), lock: flock.New(filepath.Join(path, lockFile))}
	// Servers that run as another user must be able to enter it.
	if err = cmp.Or(os.Chmod(path, 0o711), f.lock.Lock()); err == nil {
		err = os.Rename(path, f.Path)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("creating the stack directory: %w", err), os.RemoveAll(path), f.lock.Close())
	}
	return f, nil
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
		if !strings.HasPrefix(e.Name(), dirPrefix) || strings.HasSuffix(e.Name(), newSuffix) {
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
		return nil, false // it belongs to another user
	}
	lock := flock.New(filepath.Join(path, lockFile), flock.SetFlag(os.O_RDWR)) // without O_CREATE
	ok, err = lock.TryLock()
	// A missing lock file means that an earlier removal was interrupted.
	return func() { _ = lock.Close() }, ok || errors.Is(err, fs.ErrNotExist)
}
