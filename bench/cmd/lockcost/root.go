package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench"
	"lockcost/bench/load"
	"lockcost/env/placement"
)

// Exit statuses. Scripts depend on them.
const (
	exitOK           = 0
	exitFailed       = 1
	exitUsage        = 2
	exitInconclusive = 3 // done, but a result is not valid, or the system was saturated
	exitInterrupted  = 130
)

// statusError ends the command with its own exit status.
type statusError struct {
	status int
	error
}

func (e *statusError) Unwrap() error { return e.error }

// usage marks an error as wrong usage; nil stays nil.
func usage(err error) error {
	if err == nil {
		return nil
	}
	return &statusError{exitUsage, err}
}

// run is the whole command as a function, so that tests can call it. Results go
// to stdout, everything else to stderr.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	root := newRoot()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	command, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	var status *statusError
	if !errors.As(err, &status) {
		status = &statusError{exitFailed, err}
	}
	if status.error != nil {
		fmt.Fprintf(stderr, "lockcost: %s\n", oneLine(status.error))
	}
	if status.status == exitUsage && status.error != nil { // not if it is the status of a command that env ran
		fmt.Fprintf(stderr, "See %s --help.\n", command.CommandPath())
	}
	return status.status
}

// oneLine puts the lines of a joined error into one line, without repetitions.
// Text that a line announces, such as a server's log, follows directly after
// the colon.
func oneLine(err error) string {
	var lines []string
	for line := range strings.SplitSeq(strings.TrimSpace(err.Error()), "\n") {
		if line = strings.TrimSpace(line); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return strings.ReplaceAll(strings.Join(lines, "; "), ":; ", ": ")
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "lockcost",
		Short: "What it costs to make a Redis lock safe",
		// Commands to run next begin with the program as the user called it.
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: os.Args[0]},
		Long: `lockcost measures what it costs to make a Redis lock safe, and what each remedy
still lets through. It compares plain SETNX with SETNX + WAIT, fencing tokens and
idempotent inserts, on real servers.`,
		Example: `  # the four paths at 1000 a second, on servers that lockcost starts
  lockcost run

  # what each path lets through when the primary dies
  lockcost failover --quick

  # the highest rate that keeps an SLO
  lockcost sweep --slo p99=5ms

  # is it true what people say about these locks?
  lockcost claims

  # the figures of a run, from its folder
  lockcost plot results/20260131T120000Z

  # a page for the review: can we afford it at 3000 a second?
  lockcost report results/20260131T120000Z results/failovers results/sweep --rate 3000

  # one load that three machines made together
  lockcost merge shard-1 shard-2 shard-3 --out results/together

  # does lockcost measure well on this machine?
  lockcost doctor

  # a command on real servers, which end with it
  lockcost env -- go test -run '^$' -bench Acquire ./bench`,
		Version:       bench.Revision(),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArguments,
		PersistentPreRunE: func(*cobra.Command, []string) error {
			for _, name := range []string{placement.PinEnv, load.PollEnv} {
				if v := os.Getenv(name); v != "" && v != "on" && v != "off" {
					return usage(fmt.Errorf("%s=%s in the environment: must be on, off or absent", name, v))
				}
			}
			return nil
		},
		RunE: func(c *cobra.Command, _ []string) error {
			if err := c.Help(); err != nil {
				return err
			}
			return usage(errors.New("name a subcommand"))
		},
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usage(err) })
	root.SetVersionTemplate("lockcost version {{.Version}}\n")
	root.CompletionOptions.HiddenDefaultCmd = true
	root.AddCommand(newRun(), newFailover(), newSweep(), newClaims(), newPlot(), newMerge(), newReport(), newDoctor(), newEnv())
	for _, c := range root.Commands() {
		c.Flags().VisitAll(allowSpaces)
	}
	return root
}

// allowSpaces lets a list of durations have blanks after its commas: "0, 1ms".
func allowSpaces(flag *pflag.Flag) {
	if flag.Value.Type() == "durationSlice" {
		flag.Value = spacedList{flag.Value, flag.Value.(pflag.SliceValue)}
	}
}

type spacedList struct {
	pflag.Value
	pflag.SliceValue
}

func (s spacedList) Set(text string) error { return s.Value.Set(strings.ReplaceAll(text, " ", "")) }

// noArguments refuses arguments of a subcommand that takes none.
func noArguments(c *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	if c.HasSubCommands() {
		return usage(fmt.Errorf("unknown subcommand %q", args[0]))
	}
	return usage(fmt.Errorf("%s takes no argument, got %q", c.CommandPath(), args[0]))
}

// output has the flags that most subcommands have.
type output struct {
	formats []string
	format  string
	quiet   bool
	out     string // file or folder to write
}

// flags defines --format and --quiet. more are formats besides text and JSON.
func (o *output) flags(c *cobra.Command, more ...string) {
	o.formats = append([]string{"text", "json"}, more...)
	c.Flags().StringVar(&o.format, "format", "text", "of the results on stdout: "+strings.Join(o.formats, " or "))
	c.Flags().BoolVar(&o.quiet, "quiet", false, "no progress on stderr")
}

func (o *output) check() error {
	return bench.ErrorIf(!slices.Contains(o.formats, o.format), "--format %q: must be %s", o.format, strings.Join(o.formats, " or "))
}

// log says on stderr what happened to a file or an address, unless --quiet is
// given.
func (o *output) log(c *cobra.Command, what, name string) {
	if !o.quiet {
		fmt.Fprintln(c.ErrOrStderr(), what, name)
	}
}

// print writes a result to stdout, as JSON or with text.
func (o *output) print(c *cobra.Command, result any, text func(io.Writer) error) error {
	if o.format != "json" {
		return text(c.OutOrStdout())
	}
	encoder := json.NewEncoder(c.OutOrStdout())
	encoder.SetIndent("", "  ")
	return encoder.Encode(result)
}

// inconclusive ends the command with the status for an answer in doubt, if there is
// a reason for that.
func inconclusive(reason string) error {
	if reason == "" {
		return nil
	}
	return &statusError{exitInconclusive, errors.New(reason)}
}
