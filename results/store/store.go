// Package store saves and loads records, one per directory. Saves are atomic.
package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"al.essio.dev/pkg/shellescape"
	"github.com/gofrs/flock"

	"lockcost/results"
	"lockcost/results/disk"
)

// Kind describes one kind of record, and the files in its directory.
type Kind[R any] struct {
	File, Schema string
	Earlier      []string                             // the schemas that can still be loaded, but not resumed
	Noun         string                               // name of the record in errors
	Views        map[string]func(io.Writer, *R) error // files derived from the record, by name
	Subdir       string                               // subdirectory for further files; "" for none
	Finalize     func(dir string, r *R) error         // recomputes derived data on load; optional
	// ResumeState returns the record's saved arguments and whether it was interrupted.
	ResumeState func(*R) (arguments *[]string, interrupted bool)
}

// markers lists file patterns that show that a directory already holds a record, each with the name of that kind
// of record.
var markers = []struct{ pattern, noun string }{
	{"run.json", "a run"}, {"failover.json", "failover trials"}, {"review.json", "a review"}, {"drill.json", "a drill"},
	{"*" + results.LogExtension, "a run"}, {results.HistoryDir + "/*", "failover trials"},
}

// Dir is an open result directory. It is locked against other writers until closed.
type Dir[R any] struct {
	// Arguments are the command-line flags, saved for resuming.
	Arguments []string

	kind Kind[R]
	dir  string
	lock *flock.Flock
}

// Create creates the directory and its parents. It fails if the directory already has a
// record or is not writable, so that this is known before anything is measured.
func (k Kind[R]) Create(dir string) (*Dir[R], error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, disk.WrapError("create directory", dir, err)
	}
	for _, marker := range markers {
		found, _ := fs.Glob(os.DirFS(dir), marker.pattern)
		if len(found) == 0 {
			continue
		}
		name := filepath.Base(found[0])
		if info, err := os.Stat(filepath.Join(dir, found[0])); err == nil && info.Size() == 0 {
			return nil, fmt.Errorf("%s already holds %s (%s is empty: another lockcost is starting or was killed): "+
				"choose another directory or remove that file", dir, marker.noun, name)
		}
		return nil, fmt.Errorf("%s already holds %s (%s): choose another directory", dir, marker.noun, name)
	}
	if err := disk.CreateExclusive(filepath.Join(dir, k.File)); err != nil {
		return nil, err
	}
	return k.open(dir)
}

// open locks the directory, so that no other command writes to it, and creates its
// subdirectory.
func (k Kind[R]) open(dir string) (*Dir[R], error) {
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	locked, err := lock.TryLock()
	if err != nil {
		return nil, disk.WrapError("lock the directory", dir, err)
	}
	if !locked {
		return nil, fmt.Errorf("%s is locked by another lockcost: wait for it, or choose another directory", dir)
	}
	subdir := filepath.Join(dir, k.Subdir)
	if err := os.MkdirAll(subdir, 0o755); err != nil {
		return nil, errors.Join(disk.WrapError("create directory", subdir, err), lock.Unlock())
	}
	return &Dir[R]{kind: k, dir: dir, lock: lock}, nil
}

// Resume opens the directory of an interrupted record and restores its Arguments. The returned record is nil if
// nothing was measured yet. Resume fails for a finished record unless extend is set.
func (k Kind[R]) Resume(dir string, extend bool) (*Dir[R], *R, error) {
	info, err := os.Stat(filepath.Join(dir, k.File))
	if err != nil {
		return nil, nil, disk.WrapError("resume", dir, err)
	}
	out, err := k.open(dir)
	if err != nil || info.Size() == 0 {
		return out, nil, err
	}
	saved, err := k.load(dir, nil) // an earlier version may have measured in another way
	if err != nil {
		return nil, nil, errors.Join(err, out.Close())
	}
	arguments, interrupted := k.ResumeState(saved)
	if !interrupted && !extend {
		err = fmt.Errorf("%s is already finished: choose another directory, or view it with: lockcost plot %s",
			dir, shellescape.Quote(dir))
		return nil, nil, errors.Join(err, out.Close())
	}
	out.Arguments = *arguments
	return out, saved, nil
}

// Close unlocks the directory for other commands.
func (f *Dir[R]) Close() error {
	if f == nil {
		return nil
	}
	return f.lock.Unlock()
}

// Name returns the directory's path.
func (f *Dir[R]) Name() string { return f.dir }

// Path returns the path of a slash-separated name within the directory.
func (f *Dir[R]) Path(name string) string { return filepath.Join(f.dir, filepath.FromSlash(name)) }

// Save writes the record, and the files that are derived from it. Call it after
// every run or trial, so that a crash loses only the current one.
func (f *Dir[R]) Save(r *R) error {
	arguments, _ := f.kind.ResumeState(r)
	*arguments = f.Arguments
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the record of %s: %w", f.kind.Noun, err)
	}
	if err := disk.WriteFile(filepath.Join(f.dir, f.kind.File), append(content, '\n')); err != nil {
		return err
	}
	for name, write := range f.kind.Views {
		if err := disk.Replace(f.Path(name), func(w io.Writer) error { return write(w, r) }); err != nil {
			return err
		}
	}
	return nil
}

// Clear removes the record and all that belongs to it, so that a measurement can start afresh.
func (f *Dir[R]) Clear() error {
	f.Arguments = nil
	return errors.Join(os.Truncate(f.Path(f.kind.File), 0), f.remove(results.HistoryDir+"/*"))
}

// Discard removes a directory in which nothing was measured. It keeps the directory if
// other files are in it.
func (f *Dir[R]) Discard() error {
	err := f.remove(f.kind.File)
	_ = os.Remove(filepath.Join(f.dir, f.kind.Subdir)) // fails if the directory has other files
	_ = os.Remove(f.dir)
	return err
}

// remove removes the files beside the record, and those that match a pattern. Create has made sure that the logs and
// the histories are ours.
func (f *Dir[R]) remove(pattern string) (err error) {
	for _, pattern := range append(slices.Collect(maps.Keys(f.kind.Views)), pattern, "*"+results.LogExtension, inputFile) {
		found, _ := fs.Glob(os.DirFS(f.dir), pattern)
		for _, name := range found {
			err = errors.Join(err, os.Remove(f.Path(name)))
		}
	}
	return err
}

// inputFile has the hash that SameInput saves.
const inputFile = "input.sha256"

// SameInput reports whether a file on which the measurement depends has the content that it had at the first call for
// this directory. It saves only a hash, because the file may contain passwords.
func (f *Dir[R]) SameInput(content []byte) (bool, error) {
	hash := fmt.Appendf(nil, "%x\n", sha256.Sum256(content))
	saved, err := os.ReadFile(f.Path(inputFile))
	if errors.Is(err, fs.ErrNotExist) {
		return true, disk.WriteFile(f.Path(inputFile), hash)
	}
	return bytes.Equal(saved, hash), err
}

// Interrupted reports whether a record is unfinished and can be resumed.
func (k Kind[R]) Interrupted(r *R) bool {
	_, interrupted := k.ResumeState(r)
	return interrupted
}

// ExistsIn reports whether dir has a record of this kind, complete or not.
func (k Kind[R]) ExistsIn(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, k.File))
	return err == nil && info.Mode().IsRegular()
}

// Load reads the record in dir and recomputes its derived data.
func (k Kind[R]) Load(dir string) (*R, error) { return k.load(dir, k.Earlier) }

func (k Kind[R]) load(dir string, earlier []string) (*R, error) {
	path := filepath.Join(dir, k.File)
	content, err := disk.ReadFile(path, disk.MaxResultSize)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(dir); err != nil {
			return nil, disk.WrapError("read the directory", dir, err)
		}
		return nil, fmt.Errorf("%s does not hold %s: it has no %s", dir, k.Noun, k.File)
	}
	if err != nil {
		return nil, disk.WrapError("read", path, err)
	}
	if len(content) == 0 {
		return nil, fmt.Errorf("%s is empty: lockcost is still starting or was killed before it measured anything", path)
	}
	if err := checkSchema(content, k.Schema, earlier); err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	r := new(R)
	if err := json.Unmarshal(content, r); err != nil {
		return nil, fmt.Errorf("%s does not match its schema: %w", path, err)
	}
	if k.Finalize != nil {
		err = k.Finalize(dir, r)
	}
	return r, err
}

// checkSchema returns an error if this version cannot read the record.
func checkSchema(content []byte, schema string, earlier []string) error {
	var head struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(content, &head); err != nil {
		return fmt.Errorf("is incomplete or corrupt: %w", err)
	}
	if head.Schema != schema && !slices.Contains(earlier, head.Schema) {
		return fmt.Errorf("has the schema %q, and this lockcost reads %q: "+
			"measure again with this version, or use the lockcost that wrote it", head.Schema, schema)
	}
	return nil
}
