package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/results/store"
)

// measurement is one call of run, sweep, failover or claims: the folder that it
// fills, and its progress. Each of these commands begins one, measures, and ends
// it.
type measurement[R any] struct {
	*progress
	dir      *store.Dir[R]
	previous *R // of an earlier call, which this one continues; nil for none
	command  *cobra.Command
	output   *output
	next     string // what to do with the folder
}

// begin creates the folder of --out, or one named after the time. If the folder
// has an interrupted record, it is continued. Without flags, the command then
// uses those that it was started with. begin calls check once the flags are
// known.
func begin[R any](c *cobra.Command, o *output, kind store.Kind[R], check func(*cobra.Command) error) (*measurement[R], error) {
	m := &measurement[R]{command: c, output: o}
	var err error
	if o.out != "" && kind.ExistsIn(o.out) {
		if m.dir, m.previous, err = kind.Resume(o.out); err != nil {
			return nil, usage(err)
		}
		if err := resume(c, m.dir.Arguments, m.previous != nil); err != nil {
			return nil, usage(errors.Join(fmt.Errorf("%s %w", o.out, err), m.dir.Close()))
		}
	}
	arguments := storedArgs(c)
	if err = o.check(); err == nil {
		err = check(c)
	}
	if err != nil {
		return nil, usage(errors.Join(err, m.dir.Close()))
	}
	if m.dir == nil {
		if o.out == "" {
			if o.out, err = newResultsDir(); err != nil {
				return nil, err
			}
		}
		if m.dir, err = kind.Create(o.out); err != nil {
			return nil, usage(err)
		}
	}
	m.dir.Arguments = arguments
	m.progress = newProgress(c.ErrOrStderr(), o.quiet)
	m.next = "Draw it with: lockcost plot " + o.out
	return m, nil
}

// resume gives the command the flags that its folder was begun with. If something
// was measured, the user may only repeat these flags.
func resume(c *cobra.Command, stored []string, measured bool) error {
	now := storedArgs(c)
	if len(now) == 0 {
		if err := c.Flags().Parse(stored); err != nil {
			return fmt.Errorf("was begun with flags that this program does not take: %w", err)
		}
		return nil
	}
	slices.Sort(now)
	if measured && !slices.Equal(now, slices.Sorted(slices.Values(stored))) {
		if stored == nil { // none were given, or they were about the user's own servers
			return errors.New("was begun with other flags: repeat those that it was begun with, or name another folder")
		}
		return fmt.Errorf("was begun with other flags (%s): leave yours out to go on with it, or name another folder", strings.Join(stored, " "))
	}
	return nil
}

// summarizer is how a command reads its record.
type summarizer[R any] struct {
	count    func(*R) int              // how much was measured
	write    func(io.Writer, *R) error // as text
	problems func(*R) string           // why the answer is in doubt; "" if it is not
}

// end prints what was measured, and returns the command's error. It removes the
// folder if there is nothing in it. record may be nil after an error.
func (m *measurement[R]) end(record *R, err error, a summarizer[R]) error {
	m.close()
	interrupted := func() bool { return m.command.Context().Err() != nil } // a reader may interrupt the table too
	record = cmp.Or(record, m.previous)
	if record == nil || a.count(record) == 0 {
		err = errors.Join(err, m.dir.Discard(), m.dir.Close())
		if interrupted() {
			return &statusError{exitInterrupted, errors.New("interrupted before anything was measured")}
		}
		return err
	}
	printed := m.output.print(m.command, record, func(w io.Writer) error { return a.write(w, record) })
	next := strings.Replace(m.next, "lockcost ", m.command.Root().CommandPath()+" ", 1) // as the user called it
	fmt.Fprintf(m.command.ErrOrStderr(), "Results saved to %s. %s\n", m.output.out, next)
	err = errors.Join(err, printed, m.dir.Close())
	if interrupted() {
		again := m.command.CommandPath() + " --out " + m.output.out
		if onYours(m.command) { // its flags are not stored
			again += ", and the flags that you gave"
		}
		return &statusError{exitInterrupted, errors.Join(err, fmt.Errorf("interrupted: what was measured is kept; go on with: %s", again))} // the command comes last, to be copied
	}
	return cmp.Or(err, inconclusive(a.problems(record)))
}

// transientFlags are flags that belong to one call of the command, not to the
// measurement.
var transientFlags = []string{"out", "quiet", "format", "details", "metrics"}

// storedArgs returns the flags that the user gave, as arguments. It returns none for
// the user's own servers, because they may contain passwords.
func storedArgs(c *cobra.Command) (args []string) {
	if onYours(c) {
		return nil
	}
	c.Flags().Visit(func(flag *pflag.Flag) {
		if slices.Contains(transientFlags, flag.Name) {
			return
		}
		values := []string{flag.Value.String()}
		if list, ok := flag.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, value := range values {
			args = append(args, "--"+flag.Name+"="+value)
		}
	})
	return args
}

// onYours tells whether the command uses servers of the user's own.
func onYours(c *cobra.Command) bool {
	env := c.Flags().Lookup("env")
	return env != nil && env.Value.String() == envExternal
}

// newResultsDir creates a folder for results, named after the time. If another
// command begins in the same second, its folder gets another name.
func newResultsDir() (string, error) {
	name := filepath.Join("results", time.Now().UTC().Format("20060102T150405Z"))
	err := os.MkdirAll(filepath.Dir(name), 0o755)
	dir := name
	for n := 2; err == nil; n++ {
		if err = os.Mkdir(dir, 0o755); err == nil {
			return dir, nil
		}
		if errors.Is(err, fs.ErrExist) {
			dir, err = fmt.Sprintf("%s-%d", name, n), nil
		}
	}
	return "", fmt.Errorf("making a folder for the results: %w", err)
}
