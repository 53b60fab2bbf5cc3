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
	"os"
	"path/filepath"
	"slices"

	"al.essio.dev/pkg/shellescape"
	"github.com/gofrs/flock"

	"lockcost/results/disk"
)

// Kind describes one kind of record, and the files in its directory.
type Kind[R any] struct {
	File, Schema string
	Earlier      []string                             // the schemas that can still be loaded, but not resumed
	Noun         string                               // name of the record in errors
	Views        map[string]func(io.Writer, *R) error // files derived from the record, by name
	Logs         func(*R) []string                    // the interval logs that belong to a record; optional
	Subdir       string                               // subdirectory for further files; "" for none
	Reserved     []string                             // further names that the measurement writes; see Reserving
	Finalize     func(dir string, r *R) error         // recomputes derived data on load; optional
	// ResumeState returns the record's saved arguments and whether it was interrupted.
	ResumeState func(*R) (arguments *[]string, interrupted bool)
}

// Dir is an open result directory. It is locked against other writers until closed.
type Dir[R any] struct {
	// Arguments are the command-line flags, saved for resuming.
	Arguments []string

	kind  Kind[R]
	dir   string
	made  bool // the directory did not exist before
	saved *R   // the record that was last saved or resumed, if any
	lock  *flock.Flock
}

// open locks the directory, so that no other command writes to it.
func (k Kind[R]) open(dir string) (*Dir[R], error) {
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	locked, err := lock.TryLock()
	if err != nil {
		return nil, disk.WrapError("lock the directory", dir, err)
	}
	if !locked {
		return nil, fmt.Errorf("%s is locked by another lockcost: wait for it, or choose another directory", dir)
	}
	return &Dir[R]{kind: k, dir: dir, lock: lock}, nil
}

// makeSubdir creates the subdirectory, or else closes f.
func (f *Dir[R]) makeSubdir() error {
	subdir := f.Path(f.kind.Subdir)
	if err := os.MkdirAll(subdir, 0o755); err != nil {
		return errors.Join(disk.WrapError("create directory", subdir, err), f.Close())
	}
	return nil
}

// Resume opens the directory of an interrupted record and restores its Arguments. The returned record is nil if
// nothing was measured yet. Resume fails for a finished record unless extend is set.
func (k Kind[R]) Resume(dir string, extend bool) (*Dir[R], *R, error) {
	info, err := os.Stat(filepath.Join(dir, k.File))
	if err != nil {
		return nil, nil, disk.WrapError("resume", dir, err)
	}
	out, err := k.open(dir)
	if err != nil {
		return nil, nil, err
	}
	if info.Size() == 0 { // a shell's "> run.json" makes such a file too, so it does not show whose the others are
		if err := k.checkNames(dir, k.File); err != nil {
			return nil, nil, errors.Join(err, out.Close())
		}
		return out, nil, out.makeSubdir()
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
	out.Arguments, out.saved = *arguments, saved
	return out, saved, out.makeSubdir()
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
	*arguments, f.saved = f.Arguments, r
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the record of %s: %w", f.kind.Noun, err)
	}
	if err := disk.WriteResult(filepath.Join(f.dir, f.kind.File), append(content, '\n')); err != nil {
		return err
	}
	for name, write := range f.kind.Views {
		if err := disk.Replace(f.Path(name), func(w io.Writer) error { return write(w, r) }); err != nil {
			return err
		}
	}
	return nil
}

// inputFile has the hash that SameInput saves.
const inputFile = "input.sha256"

// SameInput reports whether a file on which the measurement depends has the content that it had at the first call for
// this directory. It saves only a hash, because the file may contain passwords.
func (f *Dir[R]) SameInput(content []byte) (bool, error) {
	hash := fmt.Appendf(nil, "%x\n", sha256.Sum256(content))
	saved, err := disk.ReadResult(f.Path(inputFile))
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
	content, err := disk.ReadResult(path)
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
