package service

import (
	"cmp"
	"strings"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/internal/shell"
	"lockcost/env"
	"lockcost/workloads/provider"
)

// Description is what the user says about a service.
type Description struct {
	// The commands are run by sh in Dir, with the addresses of the servers in their environment. Each instance has its
	// own $PORT. All commands from Request on also get $ID. Only Request is required.
	Setup        string // runs once, before the instances
	Start        string // runs an instance in the foreground; without it, the command of a request is the instance
	Create       string // creates the thing that a request acts on, and prints its ID
	Request      string // sends the request, and exits with status 0 if it was done
	OtherRequest string // a different request that competes with Request
	PayOtherCard string // like Request, but pays with another card
	State        string // prints what the requests have done to the thing
	Dir          string

	// Repeatable means that each repetition of a request is meant to take effect, as with a plain deposit.
	Repeatable bool

	Topology env.Topology // env.TopologyEndpoint or env.TopologySentinel
	Provider provider.GatewayOptions
	Logs     string // a directory for the output of the instances; "" for none

	StartTimeout time.Duration // for Setup, and for an instance to become ready
	Timeout      time.Duration // for the service to answer, or to become idle
	// Settle is how long the service must be idle before it counts as done. Recovery is how long it may take to finish
	// interrupted work by itself. If they are 0, they follow from what the service is observed to do.
	Settle, Recovery time.Duration
}

// Validate returns an error, in terms of the command's flags, if the service cannot be checked.
func (d Description) Validate() error {
	return cmp.Or(
		experiment.ErrorIf(strings.TrimSpace(d.Request) == "",
			"--request is missing: give the command that sends a request to your service, or that runs your job"),
		shell.CheckSyntax("--setup", d.Setup),
		shell.CheckSyntax("--start", d.Start),
		shell.CheckSyntax("--create", d.Create),
		shell.CheckSyntax("--request", d.Request),
		shell.CheckSyntax("--other-request", d.OtherRequest),
		shell.CheckSyntax("--pay-other-card", d.PayOtherCard),
		shell.CheckSyntax("--state", d.State),
		experiment.ErrorIf(d.StartTimeout <= 0, "--start-timeout %v: must be positive", d.StartTimeout),
		experiment.ErrorIf(d.Timeout <= 0, "--timeout %v: must be positive", d.Timeout),
		experiment.ErrorIf(d.Settle < 0 || d.Settle >= d.Timeout, "--settle %v: must be from 0 to below --timeout", d.Settle),
		experiment.ErrorIf(d.Recovery < 0, "--recovery %v: must not be negative", d.Recovery),
		d.Provider.Check(),
	)
}

// Spec returns the servers that the service needs.
func (d Description) Spec() env.Spec {
	s := env.Spec{Replicas: 1, Ledger: true, RelaxedLedger: true}
	if d.Topology == env.TopologySentinel {
		// The Sentinels fail over only when a schedule tells them to.
		s.Sentinels, s.DownAfter = 3, time.Hour
	}
	return s
}

// Command is one of the user's requests.
type Command struct {
	Flag, Text string
	// Number is 0 for Request, and 1 for OtherRequest. PayOtherCard has 0 too, because it asks for the same effect.
	Number int
}

// Commands returns Request, and OtherRequest if there is one.
func (d Description) Commands() []Command {
	commands := []Command{{"--request", d.Request, 0}}
	if d.OtherRequest != "" {
		commands = append(commands, Command{"--other-request", d.OtherRequest, 1})
	}
	return commands
}

// OtherCard returns PayOtherCard.
func (d Description) OtherCard() Command { return Command{"--pay-other-card", d.PayOtherCard, 0} }
