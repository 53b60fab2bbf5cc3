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
	// lockGracePeriod is how old a folder without a lock file must be before a sweep
	// removes it. In a younger one, the driver may be about to create the lock
	// file.
	lockGracePeriod = time.Minute
	// dirAttempts limits how often a new folder is created because a sweep
	// removed the last one before we could lock it.
	dirAttempts = 10
)

// Dir is a stack's private folder. The driver keeps its lock file locked
// while it runs. The kernel unlocks it even if the driver crashes, so a sweep
// can tell whether the stack still has an owner.
type Dir struct {
	Path string
	lock *flock.Flock
}

// NewDir creates a folder in dir and locks it.
func NewDir(dir string) (*Dir, error) {
	for range dirAttempts {
		f, err := tryNewDir(dir)
		if err != nil {
			return nil, fmt.Errorf("making a folder for the stack: %w", err)
		}
		if f != nil {
			return f, nil
		}
	}
	return nil, fmt.Errorf("making a folder for the stack in %s: swept away %d times", dir, dirAttempts)
}

// tryNewDir returns nil without an error if a sweep removed the folder.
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

// holdsLock tells whether the locked file is still the one in the folder. A sweep
// may have removed it.
func (f *Dir) holdsLock() bool {
	held, err := f.lock.Stat()
	if err != nil {
		return false
	}
	onDisk, err := os.Stat(f.lock.Path())
	return err == nil && os.SameFile(held, onDisk)
}

// Remove removes the folder before it unlocks it.
func (f *Dir) Remove() error {
	return errors.Join(os.RemoveAll(f.Path), f.lock.Close())
}

// Prune removes the folders in dir whose drivers have died, and returns their
// number. It calls first for each of them, to remove what the driver has left
// elsewhere. If that fails, the folder stays for the next sweep. Sweep ignores
// what it cannot remove, because that does no harm.
func Prune(dir string, cleanup func(dir string) error) (removed int) {
	entries, _ := os.ReadDir(dir) // no pattern, because dir may have a [ in its name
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

// lockIfOrphaned locks the folder of a driver that has died. It reports false if the
// driver is still running, or if the folder is not ours.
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
	lock := flock.New(file, flock.SetFlag(os.O_RDWR)) // a sweep never creates the file
	if ok, err := lock.TryLock(); err != nil || !ok {
		return nil, false
	}
	return func() { _ = lock.Close() }, true
}
