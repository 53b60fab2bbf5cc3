package store

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"lockcost/results"
	"lockcost/results/disk"
)

// This file makes sure that a measurement changes and removes only what it has made. It begins only where all of its
// names are free. Others may add files later, so it removes views and logs only if they are those of its saved record.

// markers lists file patterns that show that a directory already holds a record, each with the name of that kind
// of record.
var markers = []struct{ pattern, noun string }{
	{"run.json", "a run"}, {"failover.json", "failover trials"}, {"review.json", "a review"}, {"drill.json", "a drill"},
	{"*" + results.LogExtension, "a run"}, {results.HistoryDir + "/*", "failover trials"},
}

// Reserving returns k for a command that writes further files or directories beside the record.
func (k Kind[R]) Reserving(names ...string) Kind[R] {
	k.Reserved = slices.Concat(k.Reserved, names)
	return k
}

// CheckFree returns an error if dir holds a record, or anything with a name that the measurement would write.
func (k Kind[R]) CheckFree(dir string) error {
	return k.Reserving(inputFile, k.Subdir).checkNames(dir, "")
}

// checkNames is like CheckFree, but accepts the record own, and what is made before a record is first saved.
func (k Kind[R]) checkNames(dir, own string) error {
	for _, marker := range markers {
		found, _ := fs.Glob(os.DirFS(dir), marker.pattern)
		if len(found) == 0 || marker.pattern == own {
			continue
		}
		if info, err := os.Stat(filepath.Join(dir, found[0])); err == nil && info.Size() == 0 {
			return fmt.Errorf("%s already holds %s (%s is empty: another lockcost is starting or was killed): "+
				"choose another directory or remove that file", dir, marker.noun, found[0])
		}
		return fmt.Errorf("%s already holds %s (%s): choose another directory", dir, marker.noun, found[0])
	}
	for _, name := range append(slices.Sorted(maps.Keys(k.Views)), k.Reserved...) {
		if _, err := os.Lstat(filepath.Join(dir, name)); name != "" && err == nil { // a link counts, even a broken one
			return fmt.Errorf("%s already exists, and lockcost needs that name: move it, or choose another directory",
				filepath.Join(dir, name))
		}
	}
	return nil
}

// Create creates the directory and its parents, unless it exists. It fails if CheckFree does, or if the directory is
// not writable, so that this is known before anything is measured.
func (k Kind[R]) Create(dir string) (*Dir[R], error) {
	_, missing := os.Lstat(dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, disk.WrapError("create directory", dir, err)
	}
	return k.claim(dir, missing != nil)
}

// CreateNew is like Create, but appends a number to the name if that is taken.
func (k Kind[R]) CreateNew(name string) (*Dir[R], error) {
	err := os.MkdirAll(filepath.Dir(name), 0o755)
	dir := name
	for n := 2; err == nil; n++ {
		if err = os.Mkdir(dir, 0o755); err == nil {
			return k.claim(dir, true)
		}
		if errors.Is(err, fs.ErrExist) {
			dir, err = fmt.Sprintf("%s-%d", name, n), nil
		}
	}
	return nil, disk.WrapError("create directory", dir, err)
}

// claim creates the empty record in dir, and opens it. made reports whether the caller has created dir.
func (k Kind[R]) claim(dir string, made bool) (*Dir[R], error) {
	if err := k.CheckFree(dir); err != nil {
		return nil, err
	}
	if err := disk.CreateExclusive(filepath.Join(dir, k.File)); err != nil {
		return nil, err
	}
	f, err := k.open(dir)
	if err != nil {
		return nil, err
	}
	f.made = made
	return f, f.makeSubdir()
}

// Clear empties the record and removes all that belongs to it, so that a measurement can start afresh.
func (f *Dir[R]) Clear() error {
	err := f.removeParts()
	f.Arguments, f.saved = nil, nil
	return errors.Join(err, os.Truncate(f.Path(f.kind.File), 0))
}

// Discard removes a record in which nothing was measured. It also removes the directory if Create has made it, and
// nothing else is in it.
func (f *Dir[R]) Discard() error {
	err := errors.Join(f.removeParts(), os.Remove(f.Path(f.kind.File)))
	if f.kind.Subdir != "" {
		_ = os.Remove(f.Path(f.kind.Subdir))
	}
	if f.made {
		_ = os.Remove(f.dir) // fails if the directory has other files
	}
	return err
}

// removeParts removes the files that belong to the record.
func (f *Dir[R]) removeParts() (failure error) {
	names := []string{inputFile}
	if f.saved != nil {
		names = slices.AppendSeq(names, maps.Keys(f.kind.Views))
		if f.kind.Logs != nil {
			names = append(names, f.kind.Logs(f.saved)...)
		}
	}
	if f.kind.Subdir != "" {
		found, _ := fs.Glob(os.DirFS(f.dir), f.kind.Subdir+"/*")
		names = append(names, found...)
	}
	for _, name := range names {
		if err := os.Remove(f.Path(name)); !errors.Is(err, fs.ErrNotExist) {
			failure = errors.Join(failure, err)
		}
	}
	return failure
}
