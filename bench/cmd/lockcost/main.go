// Lockcost measures what it costs to make a Redis lock safe, and draws figures
// of it.
//
// Each subcommand has --help with examples. "lockcost --help" lists the exit statuses.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/load"
	"lockcost/bench/safety/failover"
	"lockcost/env/placement"
	"lockcost/env/reexec"
)

// signalDebounce is the time within which a repeated signal is ignored.
const signalDebounce = 500 * time.Millisecond

// tunedCommands run with CPU pinning and GC tuning. The others measure nothing, except for
// drill, which must use little memory and whose trigger would inherit the pinning.
var tunedCommands = []string{"run", "sweep", "failover", "env"}

// tuned reports whether a command line runs one of tunedCommands. Flags may precede it.
func tuned(args []string) bool {
	command, _, err := newRoot().Find(args)
	return err == nil && slices.Contains(tunedCommands, command.Name())
}

func main() {
	reexec.Main(subprocesses()...)
	if tuned(os.Args[1:]) {
		if err := placement.Enter(); err != nil {
			fmt.Fprintf(os.Stderr, "lockcost: %v; continuing without CPU pinning\n", err)
		}
		load.DeferGC()
	}
	signal.Ignore(syscall.SIGPIPE) // a closed stdout must not abort a run
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// A second Ctrl-C ends the program at once. But timeout(1) sends its signal
	// twice, to its child and to the child's group, so wait a moment first.
	context.AfterFunc(ctx, func() { time.Sleep(signalDebounce); stop() })
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// subprocesses returns the helper processes that this binary can be re-executed as.
func subprocesses() []reexec.Worker {
	return append(cost.Subprocesses(), failover.Subprocesses()...)
}
