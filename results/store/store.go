// Package store keeps records in folders. Each folder has one record: of a run, a
// sweep, failovers or claims. After a crash, the record is still complete, as it
// was last saved.
package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gofrs/flock"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/disk"
	"lockcost/results/hlog"
	"lockcost/results/text"
)

// Kind describes one kind of record, and the files in its folder.
type Kind[R any] struct {
	file, schema string
	what         string                               // name of the record in errors
	views        map[string]func(io.Writer, *R) error // files derived from the record, by name
	subfolder    string                               // for further files; "" for none
	complete     func(dir string, r *R) error         // computes what the file lacks if lockcost was killed; may be nil
	// start returns the arguments that the record was started with, and whether it
	// was interrupted.
	start func(*R) (arguments *[]string, interrupted bool)
}

// The kinds of record.
var (
	Runs = Kind[results.Record]{
		file: "run.json", schema: results.Schema, what: "a run",
		views: map[string]func(io.Writer, *results.Record) error{"bench.txt": text.WriteBench, "summary.csv": text.WriteCSV},
		complete: func(dir string, r *results.Record) error {
			return errors.Join(addUnfinished(dir, r), analysis.Summarize(r.Paths))
		},
		start: func(r *results.Record) (*[]string, bool) { return &r.Arguments, r.Interrupted },
	}
	Sweeps = Kind[results.Capacity]{
		file: "capacity.json", schema: results.CapacitySchema, what: "a sweep",
		complete: func(_ string, c *results.Capacity) error { return analysis.Conclude(c) },
		start:    func(c *results.Capacity) (*[]string, bool) { return &c.Arguments, c.Interrupted },
	}
	Failovers = Kind[results.Failover]{
		file: "failover.json", schema: results.FailoverSchema, what: "failovers", subfolder: results.HistoryDir,
		complete: func(_ string, f *results.Failover) error { analysis.SummarizeFailover(f); return nil },
		start:    func(f *results.Failover) (*[]string, bool) { return &f.Arguments, f.Interrupted },
	}
	Claims = Kind[results.Claims]{
		file: "claims.json", schema: results.ClaimsSchema, what: "tests of claims",
		views: map[string]func(io.Writer, *results.Claims) error{ClaimsPage: text.WriteClaimsPage},
		start: func(c *results.Claims) (*[]string, bool) { return &c.Arguments, c.Interrupted },
	}
)

// ClaimsPage is the file with the claims for people to read.
const ClaimsPage = "claims.md"

// signs are files that show what kind of record a folder has.
var signs = []struct{ pattern, what string }{
	{Runs.file, Runs.what}, {Sweeps.file, Sweeps.what}, {Failovers.file, Failovers.what}, {Claims.file, Claims.what},
	{"*" + results.LogExtension, Runs.what}, {results.HistoryDir + "/*", Failovers.what},
}

// Folder is the folder of one record. Other commands cannot write to it until it is
// closed.
type Folder[R any] struct {
	// Arguments are the flags of the command, so that another command can continue
	// it.
	Arguments []string

	kind Kind[R]
	dir  string
	lock *flock.Flock
}

// Create creates the folder and its parents. It fails if the folder already has a
// record or is not writable, so that this is known before anything is measured.
func (k Kind[R]) Create(dir string) (*Folder[R], error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, disk.Explain("make the folder", dir, err)
	}
	for _, sign := range signs {
		found, _ := fs.Glob(os.DirFS(dir), sign.pattern)
		if len(found) == 0 {
			continue
		}
		name := filepath.Base(found[0])
		if info, err := os.Stat(filepath.Join(dir, found[0])); err == nil && info.Size() == 0 {
			return nil, fmt.Errorf("%s already holds %s (%s), of which nothing was measured yet: another lockcost is still preparing it, or was ended; name another folder, or remove that file", dir, sign.what, name)
		}
		return nil, fmt.Errorf("%s already holds %s (%s): name another folder", dir, sign.what, name)
	}
	if err := disk.Claim(filepath.Join(dir, k.file)); err != nil {
		return nil, err
	}
	return k.open(dir)
}

// open locks the folder, so that no other command writes to it, and creates its
// subfolder.
func (k Kind[R]) open(dir string) (*Folder[R], error) {
	lock := flock.New(dir, flock.SetFlag(os.O_RDONLY))
	ours, err := lock.TryLock()
	if err != nil {
		return nil, disk.Explain("lock the folder", dir, err)
	}
	if !ours {
		return nil, fmt.Errorf("%s is being written to by another lockcost: wait for it, or name another folder", dir)
	}
	subfolder := filepath.Join(dir, k.subfolder)
	if err := os.MkdirAll(subfolder, 0o755); err != nil {
		return nil, errors.Join(disk.Explain("make the folder", subfolder, err), lock.Unlock())
	}
	return &Folder[R]{kind: k, dir: dir, lock: lock}, nil
}

// Continue opens the folder of an interrupted record. The record is nil if nothing
// was measured yet. Arguments are those that the record was started with.
func (k Kind[R]) Continue(dir string) (*Folder[R], *R, error) {
	info, err := os.Stat(filepath.Join(dir, k.file))
	if err != nil {
		return nil, nil, disk.Explain("continue", dir, err)
	}
	folder, err := k.open(dir)
	if err != nil || info.Size() == 0 {
		return folder, nil, err
	}
	before, err := k.Load(dir)
	if err != nil {
		return nil, nil, errors.Join(err, folder.Close())
	}
	arguments, interrupted := k.start(before)
	if !interrupted {
		err = fmt.Errorf("%s holds %s, and is finished: draw it with lockcost plot, or name another folder", dir, k.what)
		return nil, nil, errors.Join(err, folder.Close())
	}
	folder.Arguments = *arguments
	return folder, before, nil
}

// Close unlocks the folder for other commands.
func (f *Folder[R]) Close() error {
	if f == nil {
		return nil
	}
	return f.lock.Unlock()
}

// Dir is the folder's path.
func (f *Folder[R]) Dir() string { return f.dir }

// Path returns the path of a file in the folder. name is as records have it, with
// forward slashes.
func (f *Folder[R]) Path(name string) string { return filepath.Join(f.dir, filepath.FromSlash(name)) }

// Save writes the record, and the files that are derived from it. Call it after
// every run or trial, so that a crash loses only the current one.
func (f *Folder[R]) Save(r *R) error {
	arguments, _ := f.kind.start(r)
	*arguments = f.Arguments
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the record of %s: %w", f.kind.what, err)
	}
	if err := disk.WriteFile(filepath.Join(f.dir, f.kind.file), append(content, '\n')); err != nil {
		return err
	}
	for name, write := range f.kind.views {
		var view bytes.Buffer
		if err := write(&view, r); err != nil {
			return fmt.Errorf("write %s: %w", name, err)
		}
		if err := disk.WriteFile(f.Path(name), view.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// Discard removes a folder in which nothing was measured. It keeps the folder if
// other files are in it.
func (f *Folder[R]) Discard() error {
	err := disk.Remove(filepath.Join(f.dir, f.kind.file))
	for name := range f.kind.views {
		err = errors.Join(err, disk.Remove(f.Path(name)))
	}
	os.Remove(filepath.Join(f.dir, f.kind.subfolder)) // fails if the folder has other files
	os.Remove(f.dir)
	return err
}

// In tells whether dir has a record of this kind, complete or not.
func (k Kind[R]) In(dir string) bool {
	info, err := os.Stat(filepath.Join(dir, k.file))
	return err == nil && info.Mode().IsRegular()
}

// Load reads the record in dir. If there is none, the error says what dir is
// instead, and what the user can do.
func (k Kind[R]) Load(dir string) (*R, error) {
	path := filepath.Join(dir, k.file)
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(dir); err != nil {
			return nil, disk.Explain("read the folder", dir, err)
		}
		return nil, fmt.Errorf("%s does not hold %s: it has no %s", dir, k.what, k.file)
	}
	if err != nil {
		return nil, disk.Explain("read", path, err)
	}
	if len(content) == 0 {
		return nil, fmt.Errorf("%s is incomplete or damaged: it is empty, as lockcost is still preparing, or was ended before it measured anything", path)
	}
	if err := checkSchema(content, k.schema); err != nil {
		return nil, fmt.Errorf("%s %w", path, err)
	}
	r := new(R)
	if err := json.Unmarshal(content, r); err != nil {
		return nil, fmt.Errorf("%s does not keep to its schema: %w", path, err)
	}
	if k.complete != nil {
		err = k.complete(dir, r)
	}
	return r, err
}

// checkSchema returns an error if this version cannot read the record.
func checkSchema(content []byte, schema string) error {
	var head struct {
		Schema string `json:"schema"`
	}
	if err := json.Unmarshal(content, &head); err != nil {
		return fmt.Errorf("is incomplete or damaged: %w", err)
	}
	var has, reads int
	kind := schema[:strings.LastIndex(schema, "v")+1]
	fmt.Sscanf(schema, kind+"%d", &reads)
	switch n, _ := fmt.Sscanf(head.Schema, kind+"%d", &has); {
	case head.Schema == schema:
		return nil
	case n == 1 && has < reads:
		return fmt.Errorf("was written by an older lockcost (schema %q; this one reads %q): measure again with this version, or use the older lockcost", head.Schema, schema)
	}
	return fmt.Errorf("has the schema %q, and this lockcost reads %q", head.Schema, schema)
}

// addUnfinished adds the runs that are only in the folder's interval logs. That is
// the run that was going on when lockcost was killed, or the current one.
func addUnfinished(dir string, r *results.Record) error {
	if !r.Interrupted {
		return nil
	}
	for i := range r.Paths {
		p := &r.Paths[i]
		runs, err := hlog.Unfinished(dir, *p, time.Duration(r.Plan.DurationNS))
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // without logs, the record stays as it is
			return err
		}
		for _, run := range runs {
			run.Verdict, run.Reasons = analysis.Judge(run, *p, r.Plan)
			p.Runs = append(p.Runs, run)
		}
	}
	return nil
}
