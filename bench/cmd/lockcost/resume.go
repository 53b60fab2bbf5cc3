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

// resume restores the flags of an interrupted measurement from its storedArgs. Once something was
// measured, the user may repeat flags, but may change only the adjustable ones.
func resume(c *cobra.Command, args []string, measured bool) error {
	current := storedFlags(c)
	if !measured && len(current) > 0 {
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
		case flag.Changed:
			stored[flag] = append(stored[flag], value)
		case sensitive(flag) && strings.Contains(value, redacted):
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
	case adjustable(flag), slices.Equal(stored, now), stored == nil && flag.Value.String() == flag.DefValue:
		return nil
	case flag.Name == "max-connections": // a sweep may have stopped for lack of connections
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
		case strings.Contains(value, redacted):
			command += " --" + flag.Name + " ..."
		case configured, flag.Name == "env", sensitive(flag): // repeat it, since it may override a file or a variable
			command += " --" + flag.Name + "=" + shellescape.Quote(value)
		}
	}
	return command
}
