// Lockcost measures what it costs to make a Redis lock safe, and draws figures
// of it.
//
// Each subcommand has --help with examples. "lockcost --help" lists the exit statuses.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/cost"
	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/internal/redact"
	"lockcost/bench/load"
	"lockcost/bench/review"
	"lockcost/bench/safety/failover"
	"lockcost/env/placement"
	"lockcost/env/reexec"
)

// signalDebounce is the time within which a repeated signal is ignored.
const signalDebounce = 500 * time.Millisecond

// tunedCommands are the commands that run with CPU pinning and GC tuning. The others measure nothing, except for drill.
// It is left out because it must use little memory, and because its trigger would inherit the pinning.
var tunedCommands = []string{"run", "sweep", "review", "failover", "env"}

// tuned reports whether a command line runs one of tunedCommands. Flags may precede it.
func tuned(args []string) bool {
	command, _, err := newRoot().Find(args)
	return err == nil && slices.Contains(tunedCommands, command.Name())
}

func main() {
	reexec.Main(subprocesses()...)
	if cost.ReadSwitches() == nil && tuned(os.Args[1:]) { // the command reports the error
		if err := placement.Enter(); err != nil {
			fmt.Fprintf(os.Stderr, "lockcost: %v; continuing without CPU pinning\n", err)
		}
		load.DeferGC()
	}
	signal.Ignore(syscall.SIGPIPE) // a closed stdout must not abort a run
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals()...)
	// A second Ctrl-C ends the program at once. But timeout(1) sends its signal
	// twice, to its child and to the child's group, so wait a moment first.
	context.AfterFunc(ctx, func() { time.Sleep(signalDebounce); stop() })
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// stopSignals returns the signals that interrupt a command. Catching SIGHUP would undo nohup, which has it ignored.
func stopSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// subprocesses returns the helper processes that this binary can be re-executed as.
func subprocesses() []reexec.Worker {
	return append(testbed.Subprocesses(), failover.Subprocesses()...)
}

// run executes the command line and returns the exit status. Results go to stdout,
// everything else to stderr.
func run(ctx context.Context, args []string, stdout, stderr io.Writer) int {
	return execute(ctx, newRoot(), args, stdout, stderr)
}

// execute runs a command, prints its error, and returns the exit status.
func execute(ctx context.Context, root *cobra.Command, args []string, stdout, stderr io.Writer) int {
	secrets := redact.FromEnvironment()
	secrets.Find(args...)
	stderr = redact.Writer{Secrets: secrets, Out: stderr}
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	command, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	status := &statusError{exitFailed, err}
	if !errors.As(err, &status) && ctx.Err() != nil {
		status = &statusError{exitInterrupted, fmt.Errorf("interrupted: %w", err)}
	}
	if status.error == nil { // the status is that of the command that `lockcost env` ran, even if it is 2
		return status.status
	}
	message := oneLine(status.error)
	if status.status == exitUsage {
		message = fmt.Sprintf("%s\nSee %s --help.", abridge(safeUsageError(command, secrets, message)),
			command.CommandPath())
	}
	fmt.Fprintf(stderr, "lockcost: %s\n", asInvoked(root, message))
	return status.status
}

// suggestion matches the beginning of a command that a message tells the user to run.
var suggestion = regexp.MustCompile("(with: |`)lockcost (clean|plot|review|run|sweep)\\b")

// asInvoked returns a message whose suggested commands can be pasted even if lockcost is not on the PATH.
func asInvoked(c *cobra.Command, message string) string {
	return suggestion.ReplaceAllStringFunc(message, func(match string) string {
		return strings.Replace(match, "lockcost", c.Root().CommandPath(), 1)
	})
}

// oneLine flattens a multi-line or joined error and drops duplicate lines.
func oneLine(err error) string {
	var lines []string
	for line := range strings.SplitSeq(strings.TrimSpace(err.Error()), "\n") {
		line = strings.TrimSpace(line)
		if !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return strings.ReplaceAll(strings.Join(lines, "; "), ":; ", ": ")
}

// abridge leaves out the middle of a message that quotes far more input than anybody would read.
func abridge(message string) string {
	const kept = 1000
	if runes := []rune(message); len(runes) > 2*kept {
		return string(runes[:kept/4]) + " … " + string(runes[len(runes)-kept/4:])
	}
	return message
}

// version is set by release builds: -ldflags "-X main.version=1.2.3".
var version string

func init() { cobra.EnableCommandSorting = false }

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "lockcost COMMAND",
		Short: "What it costs to make a Redis lock safe",
		// Use the name by which the program was invoked in the commands that messages suggest.
		Annotations: map[string]string{cobra.CommandDisplayNameAnnotation: shellescape.Quote(os.Args[0])},
		Long: `lockcost measures what it costs to make a Redis lock safe, and what can still go wrong. On real
servers, it compares plain SETNX with SETNX + WAIT, fencing tokens and idempotent inserts.

A job takes a lock, pays for an order and records the charge in a SQL database, the ledger. A guard
is the ledger's check against a second charge. A path is a lock together with a guard.

Exit status: 0 success; 1 failure; 2 usage error; 3 a result is missing or inconclusive, or the
system was overloaded; 4 wrong data, a lost lock or a missed SLO; 130 interrupted.`,
		Example: `  lockcost run                          # what does each remedy cost at 1000 acquires a second?
  lockcost run --redis 10.0.0.5:6379    # ... on your own Redis?
  lockcost sweep --slo p99=5ms          # how much load can it take?
  lockcost failover --quick             # what goes wrong when the primary dies?
  lockcost drill --redis 10.0.0.5:6379  # does your own Redis lose locks in a failover?
  lockcost review --lock redisson       # what should our service change, and what will it cost?
  lockcost check --config lockcost.yaml # can our own code do it twice?`,
		Version:       cmp.Or(version, experiment.Revision()),
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.ArbitraryArgs,
		PersistentPreRunE: func(c *cobra.Command, _ []string) error {
			if c.Flags().Changed("help-all") {
				return pflag.ErrHelp
			}
			return usage(cmp.Or(cost.ReadSwitches(), loadSettings(c), checkChoices(c)))
		},
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) > 0 {
				return usage(fmt.Errorf("unknown subcommand %q", args[0]))
			}
			return cmp.Or(c.Help(), usage(errors.New("missing subcommand")))
		},
	}
	root.SetFlagErrorFunc(flagError)
	root.SetUsageFunc(printUsage)
	root.Flags().BoolP("version", "v", false, "print the version")
	root.SetVersionTemplate("lockcost version {{.Version}}\n")
	root.PersistentFlags().String("config", "", "YAML `file` of flag values; flags and environment variables override it")
	flagvalue.File.Mark(root.PersistentFlags(), "config")
	root.PersistentFlags().Bool("help-all", false, "print this help with all flags")
	root.PersistentFlags().VisitAll(flagvalue.Wrap)
	addCommands(root,
		newRun(),
		newFailover(),
		newDrill(),
		newSweep(),
		newReview(review.DefaultPlan()),
		newCheck(),
		newPlot(),
		newMerge(),
		newList(),
		newEnv(),
		newClean(),
	)
	return root
}

func addCommands(root *cobra.Command, commands ...*cobra.Command) {
	for _, c := range commands {
		c.Flags().VisitAll(flagvalue.Wrap)
		root.AddCommand(c)
	}
}
