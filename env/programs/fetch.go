package programs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gofrs/flock"
)

// FetchEnv is the environment variable that switches fetching off if its value is "off".
const FetchEnv = "LOCKCOST_FETCH"

// A Finder locates an executable, as a Program does. If a package is missing, its error is a *MissingError.
type Finder interface{ Find() (string, error) }

// Ensure fetches what the finders lack. Before it downloads anything, it passes notify one sentence that says what it
// fetches and where to. If notify is nil, the sentence goes to standard error.
//
// If a program cannot be had, the error is one *MissingError for all that are missing. It is safe to call Ensure in
// several processes at once, and to kill it: a package appears in the cache either completely or not at all.
func Ensure(ctx context.Context, notify func(string), finders ...Finder) error {
	var missing []Program
	for _, f := range finders {
		_, err := f.Find()
		if e, ok := errors.AsType[*MissingError](err); ok {
			missing = append(missing, e.Programs...)
		} else if err != nil {
			return err
		}
	}
	packages := packagesOf(missing)
	switch {
	case missing == nil:
		return nil
	case slices.ContainsFunc(packages, func(p Package) bool { return p.Name == "" }):
		return &MissingError{Programs: missing}
	case os.Getenv(FetchEnv) == "off":
		return &MissingError{missing, errors.New(FetchEnv + " is off")}
	case !usesAPT():
		return &MissingError{missing, errors.New("lockcost can fetch programs only on Debian and Ubuntu")}
	}
	if notify == nil {
		notify = toStderr
	}
	switch err := fetch(ctx, missing, notify); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("fetching %s: %w", titles(packages), context.Cause(ctx))
	default:
		return &MissingError{missing, fmt.Errorf("fetching failed: %w", withCacheHint(err))}
	}
}

func toStderr(sentence string) { fmt.Fprintln(os.Stderr, sentence) }

// fetch unpacks the system's own version of the programs' packages into their directories.
func fetch(ctx context.Context, missing []Program, notify func(string)) error {
	cache, err := CacheDir()
	if err != nil {
		return err
	}
	parent := filepath.Join(cache, "servers")
	work, err := openWorkDir(ctx, parent, notify)
	if err != nil {
		return err
	}
	defer work.close()
	// Another process may have fetched them while we waited for the lock.
	packages := packagesOf(slices.DeleteFunc(slices.Clone(missing), func(p Program) bool {
		_, err := p.Find()
		return err == nil
	}))
	if len(packages) == 0 {
		return nil
	}
	notify(fmt.Sprintf("Fetching %s from this system's package sources into %s (%s=off prevents this).",
		titles(packages), parent, FetchEnv))
	// Debian builds PostgreSQL to read the system's zones, from a path that cannot be changed.
	if slices.Contains(packages, postgreSQL) && !exists("/usr/share/zoneinfo/UTC") {
		notify("PostgreSQL will know no time zone but GMT, because this system lacks the package tzdata.")
	}
	apt, err := newAPT(ctx, work.path)
	if err != nil {
		return err
	}
	if err := apt.update(ctx); err != nil {
		return err
	}
	for _, p := range packages {
		dir, _ := p.dir()
		unpack := func(tree string) error { return apt.unpack(ctx, tree, strings.Fields(cmp.Or(p.Core, p.APT))) }
		if err := work.publish(dir, unpack); err != nil {
			return err
		}
	}
	return nil
}

// workDir holds everything that is unfinished. Only one process at a time has it.
type workDir struct {
	path string
	lock *flock.Flock
}

// openWorkDir waits until no other process is fetching into parent, and removes what a killed one has left.
func openWorkDir(ctx context.Context, parent string, notify func(string)) (*workDir, error) {
	// These have a meaning in a list of paths, in apt's configuration, or in the shell commands of initdb.
	if i := strings.IndexAny(parent, ":;\"$`\\\n"); i >= 0 {
		return nil, &fs.PathError{Op: "use", Path: parent, Err: fmt.Errorf("the path contains %q", parent[i])}
	}
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return nil, err
	}
	w := &workDir{filepath.Join(parent, ".unfinished"), flock.New(filepath.Join(parent, ".lock"))}
	locked, err := w.lock.TryLock()
	if err == nil && !locked {
		notify("Waiting for another process that is fetching into " + parent + ".")
		_, err = w.lock.TryLockContext(ctx, 200*time.Millisecond)
	}
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.RemoveAll(w.path), os.Mkdir(w.path, 0o700)); err != nil {
		w.close()
		return nil, err
	}
	return w, nil
}

func (w *workDir) close() {
	_ = os.RemoveAll(w.path) // the next fetch tries again
	_ = w.lock.Close()
}

// publish lets fill create a directory, and then moves that to dir, in place of what may be left of an earlier one.
func (w *workDir) publish(dir string, fill func(tree string) error) error {
	tree := filepath.Join(w.path, "tree")
	if err := fill(tree); err != nil {
		return err
	}
	if err := errors.Join(syncFiles(tree), os.RemoveAll(dir)); err != nil {
		return err
	}
	return os.Rename(tree, dir)
}

// syncFiles writes the files below dir to the disk. The kernel would otherwise do so half a minute later, during a
// measurement. Syncing the whole machine would stall other programs.
func syncFiles(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		return errors.Join(file.Sync(), file.Close())
	})
}

// withCacheHint adds advice to an error that another cache directory would avoid.
func withCacheHint(err error) error {
	_, noCache := CacheDir()
	if mentionsFullDisk(err.Error()) || noCache != nil || errors.As(err, new(*fs.PathError)) {
		return fmt.Errorf("%w; set XDG_CACHE_HOME to a directory with 500 MB free, "+
			"in which you can write files and run programs", err)
	}
	return err
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
