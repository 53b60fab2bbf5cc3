package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/safety/check"
	"lockcost/env"
	"lockcost/env/process"
	"lockcost/plots/text"
	"lockcost/results"
)

type checkFlags struct {
	output
	plan      check.Plan
	processes process.Provider
	ledger    string
	junit     string
	details   bool
}

func newCheck() *cobra.Command {
	f := &checkFlags{plan: check.DefaultPlan()}
	c := &cobra.Command{
		Use:   "check",
		Short: "Test whether your own service can charge twice",
		Long: `Check starts Redis, a database, a payment provider and two instances of your service. It injects
one fault after another while an order is being paid, and counts the payments.

Your commands get $PORT, $ORDER, $LOCKCOST_PROVIDER, $LOCKCOST_REDIS (or $LOCKCOST_SENTINEL and
$LOCKCOST_MASTER_NAME), and $LOCKCOST_LEDGER with its parts, such as $LOCKCOST_LEDGER_PORT. They run
in the directory that contains the --config file. The keys in that file are the names of the flags.

Exit status: 0 no harm; 4 an order was not paid and recorded exactly once; 3 inconclusive;
1 the service does not work even without a fault.`,
		Example: `  lockcost check --config lockcost.yaml
  lockcost check --config lockcost.yaml --only slow-commit --details
  lockcost check --config lockcost.yaml --accept holder-killed --junit report.xml`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	c.Flags().BoolVar(&f.details, "details", false, "print the timeline of every check")
	p := &f.plan
	group(c, "Your service", func(set *pflag.FlagSet) {
		set.StringVar(&p.Setup, "setup", "", "`command` that runs once before the service, such as a migration")
		set.StringVar(&p.Start, "start", "", "`command` that runs an instance on $PORT, in the foreground")
		set.StringVar(&p.Create, "create", "", "`command` that creates an order and prints its ID")
		set.StringVar(&p.Pay, "pay", "", "`command` that asks the instance on $PORT to pay $ORDER")
		set.StringVar(&p.PayOtherCard, "pay-other-card", "", "`command` like --pay that uses another card (optional)")
		set.StringVar(&p.Charges, "charges", "", "`command` that counts the recorded charges of $ORDER (optional)")
		set.StringVar(&p.LockKey, "lock-key", "", "`name` of the lock's key, with * in place of an ID, or none if "+
			"there is no lock (default: detected from what the service writes to Redis)")
	})
	group(c, "Checks", func(set *pflag.FlagSet) {
		set.StringSliceVar(&p.Only, "only", nil, "run only these `checks`: "+strings.Join(check.Names(), ", "))
		set.StringSliceVar(&p.Accept, "accept", nil, "`checks` whose result does not affect the exit status")
		set.StringVar(&f.junit, "junit", "", "write the results to this `file` as JUnit XML")
		set.StringVar(&p.Logs, "logs", "", "write the output of the instances to this `directory`")
		set.DurationVar(&p.StartTimeout, "start-timeout", p.StartTimeout, "timeout for --setup, and for an instance to start")
		set.DurationVar(&p.Timeout, "timeout", p.Timeout, "timeout for the service to answer or pay")
		set.DurationVar(&p.Settle, "settle", 0,
			"how long the service must be idle before a check ends (default 250ms, or 2s if the service answers before it pays)")
		set.DurationVar(&p.SlowPayment, "slow-payment", 0,
			"duration of the slow payment (default 1s more than the lease, at most 1m)")
	})
	group(c, "A provider other than Stripe", func(set *pflag.FlagSet) {
		set.StringVar(&p.Provider.PaymentPath, "payment-path", "", "URL `path` of the call that moves money, with * in "+
			"place of an ID")
		set.StringVar(&p.Provider.Key, "payment-key", "",
			"`name` of the header or field with the idempotency key (default Idempotency-Key)")
		set.StringVar(&p.Provider.Stub, "stub", "", "`URL` of your stub of the provider, to which calls are forwarded")
	})
	group(c, groupStarted, func(set *pflag.FlagSet) {
		set.StringVar(&f.ledger, "ledger", "mysql", "database `engine`: mysql or postgres")
		oneOf(set, "ledger", "mysql", "postgres")
		set.StringVar((*string)(&p.Topology), "topology", string(p.Topology),
			"Redis `topology`: endpoint (one address) or sentinel")
		oneOf(set, "topology", string(env.TopologyEndpoint), string(env.TopologySentinel))
		redisServerFlag(set, &f.processes)
	})
	return c
}

func (f *checkFlags) run(c *cobra.Command, _ []string) (err error) {
	if c.Flags().Changed("config") {
		f.plan.Dir = filepath.Dir(c.Flag("config").Value.String())
	}
	if err := f.plan.Validate(); err != nil {
		return usage(err)
	}
	var junit *os.File
	// Create the file now, so that a bad path fails before the run, and an old report is not mistaken
	// for this one.
	if f.junit != "" {
		if junit, err = os.Create(f.junit); err != nil {
			return usage(fmt.Errorf("--junit: %w", err))
		}
	}
	progress := newProgress(c.ErrOrStderr(), f.quiet)
	report, runErr := check.Run(c.Context(), f.plan, ledgerProvider{f.processes, ledgerEngines[f.ledger]}, progress.show)
	progress.close()
	if report != nil {
		err = f.print(c, report, func(w io.Writer) error { return text.WriteCheck(w, report, f.details) })
	}
	if report == nil {
		report = &results.CheckReport{}
	}
	if junit != nil {
		err = errors.Join(err, text.WriteJUnit(junit, report, runErr), junit.Close())
	}
	if failed, ok := errors.AsType[*check.OutputError](runErr); ok && failed.Output != "" {
		fmt.Fprintln(c.ErrOrStderr(), failed.Output)
	}
	return checkOutcome(report, errors.Join(runErr, err))
}

// checkOutcome returns the error that decides the exit status. A failed check takes precedence over any other error.
func checkOutcome(report *results.CheckReport, err error) error {
	if names := report.Unaccepted(results.CheckFailed); names != nil {
		return violation("failed: "+strings.Join(names, ", "), err)
	}
	if names := report.Unaccepted(results.CheckInconclusive); names != nil && err == nil {
		return inconclusive("inconclusive: " + strings.Join(names, ", "))
	}
	return err
}
