// Package check tests whether a user's own service can do the work of one request twice, or lose it.
//
// It starts Redis, a database, a payment provider and two instances of the service, and records the steps of a request:
// its commands, statements and calls. It then tries a race or a fault at each step, and compares the outcome with those
// of serial runs. The work is divided among these internal packages:
//
//   - service runs the instances and the user's commands, and fence keeps them away from other servers.
//   - proxy splits the traffic of an instance into steps, which trace defines.
//   - provider simulates Stripe, and httpsproxy brings the calls to its real address there.
//   - replicaset runs the failovers, and sees what each Redis command changes.
//   - trial sends requests, records their steps, and holds them on demand.
//   - learn finds out how the service behaves without a fault.
//   - plan chooses the schedules of each fault, and play makes one of them happen.
//   - verdict judges a recorded run, and explains it.
//
// This package runs the search within its budget, and fills in the record that package report defines.
package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/play"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/verdict"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
)

// Description describes the user's service by the commands that operate it.
type Description = service.Description

// OutputError is an error of one of the user's commands.
type OutputError = service.OutputError

// Plan describes a service and the search to run on it.
type Plan struct {
	Description

	// Only lists the faults to try, and the findings to replay. If it is empty, all faults are tried.
	Only []string
	// Accept lists the findings that are known, and the faults whose schedules may be inconclusive.
	Accept []string
	// Expect is the state in which a serial run of two requests must end, or "" if any is right. The second of them is
	// the other request if there is one.
	Expect string
	// Budget is the time after which no further schedule is begun. If it is 0, it is ten minutes, plus enough for a
	// few dozen schedules to wait until the service is idle and has recovered.
	Budget time.Duration
}

// DefaultPlan returns a plan that lacks only the commands.
func DefaultPlan() Plan {
	return Plan{
		Description: Description{Topology: env.TopologyEndpoint, StartTimeout: 5 * time.Minute, Timeout: 30 * time.Second},
	}
}

// Validate returns an error, in terms of the command's flags, if the plan cannot run.
func (p Plan) Validate() error {
	return cmp.Or(
		p.Description.Validate(),
		checkNames("--only", p.Only),
		checkNames("--accept", p.Accept),
		experiment.ErrorIf(slices.ContainsFunc(p.Accept, func(name string) bool { return cause(name) == "not-idempotent" }),
			"--accept: not-idempotent ends the search, so it cannot be accepted; set --repeatable, or leave the repeated "+
				"effect out of --state"),
		experiment.ErrorIf(p.Budget < 0, "--budget %v: must not be negative", p.Budget),
		experiment.ErrorIf(slices.ContainsFunc(p.Accept, func(name string) bool { return cause(name) == plan.FaultExpect }),
			"--accept: a failure of --expect ends the search, so it cannot be accepted; leave out --expect instead"),
		experiment.ErrorIf(p.Expect != "" && p.State == "", "--expect needs --state"),
	)
}

// Faults returns the names of all faults, in the order of the search.
func Faults() (names []string) {
	for _, f := range play.Faults() {
		if !slices.Contains(names, f.Name) {
			names = append(names, f.Name)
		}
	}
	return names
}

func checkNames(flag string, names []string) error {
	for _, name := range names {
		cause, harm, hasHarm := strings.Cut(name, "/")
		isFinding := verdict.IsCause(cause) && (verdict.IsHarm(harm) || !hasHarm)
		if !isFinding && !slices.Contains(Faults(), name) {
			return fmt.Errorf("%s: unknown name %q: give a finding as the output names it, such as "+
				"holder-killed/charged-twice, or one of the faults %s", flag, name, strings.Join(Faults(), ", "))
		}
	}
	return nil
}
