// Lockcost measures what it costs to make a Redis lock safe, and draws figures
// of it.
//
//	lockcost run       measure paths on real servers
//	lockcost failover  make failovers that lose locks, and count what follows
//	lockcost sweep     find the highest rate that keeps an SLO
//	lockcost claims    test what people say about these locks
//	lockcost plot      draw a run's figures again, and print its tables
//	lockcost report    put results together on one page for a review
//	lockcost merge     make one record of a load that several drivers made
//	lockcost doctor    test how well the driver measures on this machine
//	lockcost env       start servers and run a command on them
//
// Each subcommand has --help with examples. Exit status: 0 done and valid; 1
// failed; 2 wrong usage; 3 done, but a measurement is not valid or the system
// was saturated; 130 interrupted.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"lockcost/bench"
	"lockcost/bench/failover"
	"lockcost/bench/load"
	"lockcost/env/placement"
	"lockcost/env/reexec"
)

// signalDebounce is how soon after the first signal a second one counts as the
// same.
const signalDebounce = 500 * time.Millisecond

// offlineCommands are the subcommands that measure nothing. They use all CPUs, and the
// usual garbage collection.
var offlineCommands = []string{"plot", "report", "merge"}

func main() {
	reexec.Main(parts()...)
	if len(os.Args) < 2 || !slices.Contains(offlineCommands, os.Args[1]) {
		if err := placement.Enter(); err != nil {
			fmt.Fprintf(os.Stderr, "lockcost: %v; going on without\n", err)
		}
		load.DeferGC()
	}
	signal.Ignore(syscall.SIGPIPE) // a run goes on even if nobody reads its output
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	// A second Ctrl-C ends the program at once. But timeout(1) sends its signal
	// twice, to its child and to the child's group, so wait a moment first.
	context.AfterFunc(ctx, func() { time.Sleep(signalDebounce); stop() })
	os.Exit(run(ctx, os.Args[1:], os.Stdout, os.Stderr))
}

// parts returns all parts of the command that run as separate processes.
func parts() []reexec.Worker {
	return append(bench.Parts(), failover.Parts()...)
}
