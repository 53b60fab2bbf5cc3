package drill

import (
	"cmp"
	"fmt"
	"slices"
	"syscall"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/shell"
	"lockcost/bench/load"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Plan describes a drill.
type Plan struct {
	workloads.LockSettings // the TTL must outlast the outage

	Paths []workloads.Path
	// SkipUnsupported skips the paths that the servers cannot run, instead of failing.
	SkipUnsupported bool
	// Trigger is a shell command that causes the failover. If it is empty, the drill waits
	// for someone else to cause it.
	Trigger string
	Ledger  bool // whether there is a ledger; without one, a job only pays

	Rate     float64       // jobs per second of each path
	Hold     time.Duration // how long a lock is held before the other client requests it
	Baseline time.Duration // load before the trigger; at least twice Hold
	Settle   time.Duration // healthy period that ends the drill
	Timeout  time.Duration // counted from the trigger
}

// DefaultPlan returns the defaults of `lockcost drill`, except for the paths. Its rate is low enough for lock
// libraries.
func DefaultPlan() Plan {
	p := Plan{
		LockSettings: workloads.DefaultLockSettings(), Rate: 100,
		Hold: 2 * time.Second, Baseline: 15 * time.Second, Settle: 15 * time.Second, Timeout: 10 * time.Minute,
	}
	p.TTL = 5 * time.Minute
	return p
}

const (
	minRate = 10
	// maxLocks is the most locks that a drill may request. Checking that many takes about 2 GB of memory.
	maxLocks = 10_000_000
	// minHold is the shortest hold time. It ensures that the primary is polled several times while a lock is held.
	minHold = time.Second
)

// Validate returns an error, in terms of the command's flags, if the plan is invalid.
func (p Plan) Validate() error {
	for _, path := range p.Paths {
		if err := p.CheckPath(path); err != nil {
			return fmt.Errorf("--paths %s: %w", path.Label(), err)
		}
	}
	minTTL := 2 * (p.Hold + p.OpTimeout)
	return cmp.Or(
		experiment.CheckPaths(p.Paths),
		experiment.CheckPooled(p.Paths),
		experiment.ErrorIf(!(p.Rate >= minRate), "--rate %v: must be at least %d jobs per second", p.Rate, minRate),
		experiment.ErrorIf(p.Hold < minHold,
			"--hold %v: must be at least %v, so that locks span the failover", p.Hold, minHold),
		experiment.ErrorIf(p.Settle < p.Hold, "--settle %v: must be at least --hold %v", p.Settle, p.Hold),
		experiment.ErrorIf(p.Timeout <= p.Settle, "--timeout %v: must exceed --settle %v", p.Timeout, p.Settle),
		experiment.ErrorIf(p.Rate*float64(len(p.Paths))*(p.Baseline+p.Timeout).Seconds() > maxLocks,
			"--rate %v --timeout %v: a drill can check at most %d locks", p.Rate, p.Timeout, maxLocks),
		experiment.CheckWait(p.Paths, p.LockSettings, "--attempt-timeout"),
		experiment.ErrorIf(p.TTL < minTTL, "--ttl %v: must be at least %v, and should outlast the failover", p.TTL, minTTL),
		p.checkOpenFiles(),
		shell.CheckSyntax("--trigger", p.Trigger),
	)
}

// CheckPath returns an error if a path cannot take part in a drill on any Redis.
func (p Plan) CheckPath(path workloads.Path) error {
	return cmp.Or(
		experiment.ErrorIf(path.Control || !slices.Equal(path.Services(), []*lock.Service{workloads.Redis}),
			"a drill tests only locks on a replicated Redis"),
		experiment.ErrorIf(path.Guard().HoldsTransaction && p.Ledger,
			"its guard would keep a transaction open for each of the locks that a drill holds"),
		experiment.ErrorIf((path.NeedsLedger() || path.ConfirmsIntent()) && !p.Ledger, "needs --ledger"),
	)
}

// orders returns how many orders each path can use, with a margin for stopping.
func (p Plan) orders() int64 {
	return int64(p.Rate * (p.Baseline + p.Timeout + 10*time.Second).Seconds())
}

// connections returns the pool size of each lock client. The pool is just large enough for the case that every
// WAIT blocks until its timeout, because managed services limit the number of connections.
func (p Plan) connections() int { return 8 + int(2*p.Rate*p.WaitTimeout.Seconds()) }

// workers returns how many contests of a path can be in progress during an outage. Some of them hold a lock.
// The others wait for an acquire to time out, and then for the attempt to undo it. Those that have a connection
// wait longer, for its reply.
func (p Plan) workers() int {
	return int(p.Rate*(p.Hold+2*(p.OpTimeout+time.Second)).Seconds()) + 2*p.connections()
}

// checkOpenFiles makes sure that the drill cannot run out of file descriptors in the middle
// of the failover. Each worker needs one for its timer.
func (p Plan) checkOpenFiles() error {
	const reserve = 256
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return err
	}
	available := int(min(limit.Cur, load.MaxWorkers))
	need := reserve + len(p.Paths)*(p.workers()+2*p.connections())
	return experiment.ErrorIf(need > available,
		"--rate %v --hold %v: needs %d open files in an outage, and the limit is %d (see ulimit -n)",
		p.Rate, p.Hold, need, available)
}
