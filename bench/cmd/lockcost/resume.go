package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/redact"
	"lockcost/bench/review"
	"lockcost/env/userfile"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/safety"
)

// transientFlags do not affect the measurement, so they may change on resume.
var transientFlags = []string{"out", "quiet", "format", "details", "config"}

func adjustable(flag *pflag.Flag) bool { return annotation(flag, keyAdjust) != "" }

// storedFlags returns the flags that are set and define the measurement.
func storedFlags(c *cobra.Command) (flags []*pflag.Flag) {
	c.Flags().Visit(func(flag *pflag.Flag) {
		if !slices.Contains(transientFlags, flag.Name) {
			flags = append(flags, flag)
		}
	})
	return flags
}

// storedArgs returns storedFlags as --name=value arguments, with secrets redacted.
func storedArgs(c *cobra.Command) (args []string) {
	for _, flag := range storedFlags(c) {
		for _, value := range safeValues(flag) {
			args = append(args, "--"+flag.Name+"="+value)
		}
	}
	return args
}

// reopen opens a directory that already has a record, and restores its flags. It sets m.previous if that record has
// results.
func (m *measurement[R]) reopen() (err error) {
	c, out := m.command, m.output.out
	var record *R
	if m.dir, record, err = m.kind.Resume(out, slices.ContainsFunc(storedFlags(c), adjustable)); err != nil {
		return err
	}
	if record == nil {
		return m.startAfresh()
	}
	build, measured, err := savedState(record, out)
	if err != nil {
		return fmt.Errorf("cannot resume: %w", err)
	}
	if measured && build != experiment.Build() {
		return fmt.Errorf("cannot resume: %s was measured by lockcost %s, and this is %s: "+
			"use the lockcost that wrote it, or choose another directory", out, build, experiment.Build())
	}
	if err := resume(c, m.dir.Arguments, measured); err != nil {
		return fmt.Errorf("cannot resume: %w", err)
	}
	if measured {
		m.previous = record
	}
	return nil
}

// startAfresh handles a record that was never saved, and so has no flags. Unless the command has its own, it would
// measure the defaults in place of what the user has asked for.
func (m *measurement[R]) startAfresh() error {
	file := m.dir.Path(m.kind.File)
	if !hasOwnFlags(m.command) {
		return fmt.Errorf("there is nothing to resume, because %s is empty: repeat the first command with all its flags, "+
			"or remove that file to measure the defaults", file)
	}
	m.output.log(m.command, "There is nothing to resume, so only the flags of this command count:", file+" is empty.")
	return nil
}

// hasOwnFlags reports whether the command line describes a measurement. An exported variable does not, because it is
// also there when the user only wants to resume.
func hasOwnFlags(c *cobra.Command) bool {
	return c.Flags().Changed("config") ||
		slices.ContainsFunc(storedFlags(c), func(flag *pflag.Flag) bool { return annotation(flag, keyOrigin) == "" })
}

// savedState returns the experiment.Build that has written the record in dir, and whether it has any results.
func savedState(record any, dir string) (build string, measured bool, err error) {
	switch r := record.(type) {
	case *latency.Record:
		return r.Environment.Lockcost, !r.Interrupted || r.Count() > 0, nil
	case *safety.Failover:
		return r.Environment.Lockcost, !r.Interrupted || r.Count() > 0, nil
	case *assessment.Review:
		if r.Interrupted {
			measured, err = review.Measured(dir)
		}
		return r.Environment.Lockcost, !r.Interrupted || measured, err
	}
	return "", true, nil
}

// checkClientConfig returns an error if the file of --client-config has changed since the measurement began.
func (m *measurement[R]) checkClientConfig() error {
	name := m.command.Flag("client-config").Value.String()
	if name == "" {
		return nil
	}
	content, err := userfile.Read(name)
	if err != nil {
		return fmt.Errorf("--client-config: %w", err)
	}
	same, err := m.dir.SameInput(content)
	return cmp.Or(err, experiment.ErrorIf(!same, "cannot resume: %s has changed", name))
}

// resume restores the flags of an interrupted measurement from its storedArgs. Once something was
// measured, the user may repeat flags, but may change only the adjustable ones. With --config it restores
// none, because a flag that is missing may be a key that was deleted.
func resume(c *cobra.Command, args []string, measured bool) error {
	current, configured := storedFlags(c), c.Flags().Changed("config")
	if !measured && hasOwnFlags(c) {
		return nil
	}
	stored := map[*pflag.Flag][]string{}
	var omitted []string
	var missingSecret error
	for _, arg := range args {
		name, value, _ := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		switch flag := c.Flags().Lookup(name); {
		case flag == nil:
			return fmt.Errorf("this version of lockcost has no --%s", name)
		case flag.Changed, configured:
			if !slices.Contains(current, flag) {
				current = append(current, flag)
			}
			stored[flag] = append(stored[flag], value)
		case sensitive(flag) && strings.Contains(value, redact.Mask):
			missingSecret = errors.Join(missingSecret, fmt.Errorf("set --%s again: secrets are not saved", name))
		default:
			omitted = append(omitted, arg)
		}
	}
	var changes []error
	for _, flag := range current {
		changes = append(changes, checkUnchanged(flag, stored[flag]))
	}
	if err := errors.Join(append(changes, missingSecret)...); err != nil {
		return err
	}
	return c.Flags().Parse(omitted)
}

func checkUnchanged(flag *pflag.Flag, stored []string) error {
	was := cmp.Or(strings.Join(stored, ","), "not set")
	now := safeValues(flag)
	switch {
	case adjustable(flag), flag.Name == "max-connections": // a sweep may have stopped for lack of connections
		return nil
	case !flag.Changed:
		return fmt.Errorf("--%s was %s, now not set", flag.Name, was)
	case slices.Equal(stored, now):
		return nil
	// It may have to override a variable now. Other flags can change the plan by being set at all.
	case flag.Name == "env" && stored == nil && flag.Value.String() == flag.DefValue:
		return nil
	case sensitive(flag): // omit the new value: it is not validated yet, so redact could miss a password
		return fmt.Errorf("%s has changed: it was %s", origin(flag), was)
	}
	return fmt.Errorf("--%s was %s, now %s", flag.Name, was, strings.Join(now, ","))
}

// resumeCommand returns the command that resumes the measurement in dir, with "..."
// for each secret that the user has to repeat.
func resumeCommand(c *cobra.Command, dir string) string {
	command := c.CommandPath() + " --out " + shellescape.Quote(dir)
	configured := c.Flags().Changed("config")
	if configured {
		command += " --config " + shellescape.Quote(c.Flag("config").Value.String())
	}
	for _, flag := range storedFlags(c) {
		switch value := strings.Join(safeValues(flag), ","); {
		case annotation(flag, keyOrigin) != "":
		case strings.Contains(value, redact.Mask):
			command += " --" + flag.Name + " ..."
		case configured, flag.Name == "env", sensitive(flag): // repeat it, since it may override a file or a variable
			command += " --" + flag.Name + "=" + shellescape.Quote(value)
		}
	}
	return command
}
