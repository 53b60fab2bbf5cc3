// Package check tests whether a user's own service can charge a customer twice.
//
// It starts Redis, a ledger, a payment provider and two instances of the service. It controls the timing through the
// provider. While the provider holds back a reply, the instance that called it is inside its critical section, whatever
// language it is written in. That instance is called the holder. A check injects its fault at that moment, and asks the
// other instance to pay the same order. It then ends the fault, retries, and counts the payments.
//
// Only one order is in progress at a time, so all traffic belongs to that order and no request has to be parsed. A
// trial logs what happens to the order: requests, calls to the provider, queries to the ledger, and commands to Redis.
// The steps of a check wait for events in that log, and the causes of a failure are derived from it.
package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/internal/shell"
	"lockcost/env"
	"lockcost/workloads/provider"
)

// Plan describes a service and the checks to run on it.
type Plan struct {
	// The commands are run by sh in Dir, with the addresses of the servers in their environment. Each
	// instance has its own $PORT. Pay, PayOtherCard and Charges also get $ORDER.
	Setup        string // runs once, before the instances; optional
	Start        string // runs an instance in the foreground
	Create       string // creates an order and prints its ID
	Pay          string // asks an instance to pay the order
	PayOtherCard string // like Pay, but with another card; optional
	Charges      string // prints how many charges are recorded for the order; optional
	Dir          string

	Topology env.Topology // env.TopologyEndpoint or env.TopologySentinel
	Provider provider.GatewayOptions
	// LockKey is the name of the lock's key, with * for an ID. If it is empty, the lock is found
	// from the commands that Redis receives.
	LockKey string

	Only   []string // the checks to run; empty means all
	Accept []string // the checks that are known not to pass
	Logs   string   // a directory for the output of the instances; "" for none

	StartTimeout time.Duration // timeout for Setup, and for an instance to become ready
	Timeout      time.Duration // timeout for the service to answer or pay
	// Settle is how long the service must be idle before it counts as done, and SlowPayment is how long
	// the slow payment takes. If they are 0, they follow from what the service is observed to do.
	Settle, SlowPayment time.Duration
}

// DefaultPlan returns a plan that lacks only the commands.
func DefaultPlan() Plan {
	return Plan{Topology: env.TopologyEndpoint, StartTimeout: 2 * time.Minute, Timeout: 30 * time.Second}
}

// Validate returns an error, in terms of the command's flags, if the plan cannot run.
func (p Plan) Validate() error {
	blank := func(command string) bool { return strings.TrimSpace(command) == "" }
	return cmp.Or(
		experiment.ErrorIf(blank(p.Start), "--start is missing: give the command that runs your service"),
		experiment.ErrorIf(blank(p.Create), "--create is missing: give a command that prints the ID of a new order"),
		experiment.ErrorIf(blank(p.Pay), "--pay is missing: give a command that asks for the payment of $ORDER"),
		shell.CheckSyntax("--setup", p.Setup),
		shell.CheckSyntax("--start", p.Start),
		shell.CheckSyntax("--create", p.Create),
		shell.CheckSyntax("--pay", p.Pay),
		shell.CheckSyntax("--pay-other-card", p.PayOtherCard),
		shell.CheckSyntax("--charges", p.Charges),
		checkNames("--only", p.Only),
		checkNames("--accept", p.Accept),
		experiment.ErrorIf(p.StartTimeout <= 0, "--start-timeout %v: must be positive", p.StartTimeout),
		experiment.ErrorIf(p.Timeout <= 0, "--timeout %v: must be positive", p.Timeout),
		experiment.ErrorIf(p.Settle < 0 || p.Settle >= p.Timeout, "--settle %v: must be from 0 to below --timeout", p.Settle),
		experiment.ErrorIf(p.SlowPayment < 0, "--slow-payment %v: must not be negative", p.SlowPayment),
		p.Provider.Check(),
	)
}

func checkNames(flag string, names []string) error {
	for _, name := range names {
		if !slices.Contains(Names(), name) {
			return fmt.Errorf("%s: unknown check %q: the checks are %s", flag, name, strings.Join(Names(), ", "))
		}
	}
	return nil
}

// selected returns the checks to run, in the order of the catalog.
func (p Plan) selected() []check {
	return slices.DeleteFunc(catalog(), func(c check) bool { return len(p.Only) > 0 && !slices.Contains(p.Only, c.name) })
}
