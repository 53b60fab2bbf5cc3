package claims

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/bench/internal/client"
	"lockcost/bench/internal/history"
	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results/units"
	"lockcost/workloads"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

var majority = Claim{
	ID:        "majority",
	Statement: "ZooKeeper and etcd stop without a majority.",
	Method: "Kill two of three nodes and request locks. " +
		"Then restart one node and retry until a lock is granted.",
	Needs:      []Need{Etcd, ZooKeeper},
	Estimate:   14 * time.Second,
	experiment: newExperiment(loseMajorities, judgeMajorities),
}

// lostMajority describes a service during and after a loss of quorum.
type lostMajority struct {
	Service  string `json:"service"`
	Before   bool   `json:"granted_before"`
	Attempts int    `json:"attempts_without"`
	Granted  int    `json:"granted_without"`
	// LongestNS is the slowest attempt without a quorum, bounded by attemptTimeout.
	LongestNS        int64 `json:"longest_attempt_ns"`
	RecoveryAttempts int   `json:"recovery_attempts"`
	// RecoveryNS is the time from one node's restart until a lock was granted; nil
	// if none was.
	RecoveryNS *int64 `json:"granted_again_after_ns"`
}

// How long each step of the experiment may take.
const (
	outageDuration  = 4 * time.Second
	attemptTimeout  = time.Second
	recoveryTimeout = 20 * time.Second
)

func loseMajorities(ctx context.Context, r *runner) (all list[lostMajority], err error) {
	for _, service := range []*env.Service{etcd.Servers, zookeeper.Servers} {
		loseMajority := func(ctx context.Context, r *runner, stack *env.Stack) (m lostMajority, err error) {
			session, err := r.open(ctx, stack, service.Name, workloads.Settings{TTL: 30 * time.Second})
			if err != nil {
				return m, err
			}
			defer session.Close()
			return killTwo(ctx, service.Name, stack.Faults, session.Locker, r.watch)
		}
		m, err := withStack(env.Spec{NoRedis: true, Services: env.Services{service: 3}}, loseMajority)(ctx, r)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", service.Name, err)
		}
		all = append(all, m)
	}
	return all, nil
}

// killTwo kills two of a service's three nodes, and restarts one of them.
func killTwo(ctx context.Context, label string, faults env.Faults, locker lock.Locker,
	watch func(step string)) (m lostMajority, err error) {
	m.Service = label
	attempts := 0
	attempt := func() (granted bool, took time.Duration) {
		attempts++
		start := time.Now()
		attemptCtx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		lease, err := locker.TryLock(attemptCtx, fmt.Sprintf("%skey:%d", prefix, attempts), 30*time.Second)
		took = time.Since(start)
		if err == nil {
			_ = lease.Unlock(ctx) // fails without a majority; no other attempt uses the key
		}
		return err == nil, took
	}
	m.Before, _ = attempt()
	watch("two of three nodes down: " + label)
	var killing errgroup.Group
	for _, n := range []string{label + "-1", label + "-2"} {
		killing.Go(func() error { return faults.Kill(n) })
	}
	if err := killing.Wait(); err != nil {
		return m, err
	}
	for deadline := time.Now().Add(outageDuration); time.Now().Before(deadline); {
		granted, took := attempt()
		m.Attempts, m.LongestNS = m.Attempts+1, max(m.LongestNS, int64(took))
		if granted {
			m.Granted++
		}
		if err := poll.Sleep(ctx, 50*time.Millisecond); err != nil {
			return m, err
		}
	}
	watch("restarting one node: " + label)
	restarted := time.Now()
	if _, err := faults.Restart(ctx, label+"-1"); err != nil {
		return m, err
	}
	// Count from here, because the restart itself may take longer than
	// recoveryTimeout.
	for back := time.Now(); time.Since(back) < recoveryTimeout && m.RecoveryNS == nil && ctx.Err() == nil; {
		m.RecoveryAttempts++
		if granted, _ := attempt(); granted {
			m.RecoveryNS = new(int64(time.Since(restarted)))
		}
	}
	return m, context.Cause(ctx)
}

func (m lostMajority) String() string {
	again := "never"
	if m.RecoveryNS != nil {
		again = units.Duration(*m.RecoveryNS) + " after one node restarted"
	}
	return fmt.Sprintf("%s granted %d of %d locks without a majority (slowest attempt %s), and again %s",
		m.Service, m.Granted, m.Attempts, units.Duration(m.LongestNS), again)
}

// judgeMajorities requires a grant before and after the outage as controls.
func judgeMajorities(all list[lostMajority]) Judgment {
	stopped, never := 0, []string{}
	for _, m := range all {
		switch {
		case !m.Before || m.Attempts == 0:
			return notRun("%s granted nothing before any node was killed", m.Service)
		case m.Granted == 0:
			stopped++
		}
		switch {
		case m.RecoveryNS != nil:
		case m.RecoveryAttempts == 0:
			return notRun("%s got no request after regaining its majority", m.Service)
		default:
			never = append(never, m.Service)
		}
	}
	switch {
	case len(all) == 0:
		return notRun("no service was tried")
	case stopped == 0:
		return fails("every service granted locks without a majority")
	case stopped < len(all):
		return limited("%d of %d services stopped", stopped, len(all))
	case len(never) > 0:
		return limited("%s granted nothing within %v of regaining its majority",
			strings.Join(never, " and "), recoveryTimeout)
	}
	return holds("nothing was granted without a majority, and grants resumed with two of three nodes")
}

var redlock = Claim{
	ID:        "redlock",
	Statement: "Redlock lowers the probability of loss, it does not remove it.",
	Method: "Hold locks on five nodes without persistence. Restart up to three, expire their keys early (a clock jump), " +
		"or restart one of a bare quorum. Then request the locks from a second client. Plain SETNX is the control.",
	Needs:      []Need{RedlockNodes},
	Estimate:   time.Second,
	experiment: newExperiment(withStack(env.Spec{RedlockNodes: 5}, breakRedlock), judgeRedlock),
}

// redlockLoss counts the double grants after one fault.
type redlockLoss struct {
	Path         string `json:"path"`
	Fault        string `json:"fault"`
	Nodes        int    `json:"nodes"` // how many nodes had the fault
	Locks        int    `json:"locks"` // the first client's locks
	DoubleGrants int    `json:"granted_twice"`
	Majority     bool   `json:"majority"` // after the fault, a majority of the nodes lacks the lock
}

const (
	faultRestart    = "restarted empty"
	faultClock      = "clock jumped"
	faultBareQuorum = "restarted empty, of three that had granted"
)

func breakRedlock(ctx context.Context, r *runner, stack *env.Stack) (all list[redlockLoss], err error) {
	for i, loss := range []redlockLoss{
		{Path: "setnx", Fault: faultRestart, Nodes: 1, Majority: true},
		{Path: "redlock", Fault: faultRestart, Nodes: 1},
		{Path: "redlock", Fault: faultRestart, Nodes: 2},
		{Path: "redlock", Fault: faultRestart, Nodes: 3, Majority: true},
		{Path: "redlock", Fault: faultClock, Nodes: 1},
		{Path: "redlock", Fault: faultClock, Nodes: 2},
		{Path: "redlock", Fault: faultClock, Nodes: 3, Majority: true},
		{Path: "redlock", Fault: faultBareQuorum, Nodes: 1, Majority: true},
	} {
		r.watch(fmt.Sprintf("%s: %d nodes %s", loss.Path, loss.Nodes, loss.Fault))
		if err := loss.measure(ctx, r, stack, int64(i)*redlockOrders); err != nil {
			return nil, fmt.Errorf("%s, %d nodes %s: %w", loss.Path, loss.Nodes, loss.Fault, err)
		}
		all = append(all, loss)
	}
	return all, nil
}

// redlockOrders is the number of locks for each fault.
const redlockOrders = 10

// measure acquires the locks, injects the fault and requests them from a second client.
func (l *redlockLoss) measure(ctx context.Context, r *runner, stack *env.Stack, first int64) (err error) {
	// request counts the locks that a new client gets while some nodes are down.
	request := func(granted *int, down ...string) error {
		c, err := r.open(ctx, stack, l.Path, workloads.Settings{OpTimeout: 2 * time.Second, TTL: time.Minute})
		if err != nil {
			return err
		}
		defer c.Close()
		return whileDown(ctx, stack.Faults, down, func() error {
			jobs, err := acquire(ctx, c, first, redlockOrders, history.Granted, history.Held)
			*granted = len(jobs)
			return err
		})
	}
	var down []string
	if l.Fault == faultBareQuorum {
		down = []string{"redlock-4", "redlock-5"}
	}
	return cmp.Or(request(&l.Locks, down...), l.inject(ctx, stack, first), request(&l.DoubleGrants))
}

// inject causes the fault on the first of the path's servers.
func (l *redlockLoss) inject(ctx context.Context, stack *env.Stack, first int64) (err error) {
	if l.Fault == faultClock {
		for _, addr := range stack.RedlockNodes[:l.Nodes] {
			c := dial(stack, addr)
			defer c.Close()
			for order := first; order < first+redlockOrders; order++ {
				err = cmp.Or(err, c.PExpire(ctx, client.Key(prefix, order), time.Millisecond).Err())
			}
		}
		return cmp.Or(err, poll.Sleep(ctx, 20*time.Millisecond))
	}
	nodes := []string{"redlock-1", "redlock-2", "redlock-3"}[:l.Nodes]
	if l.Path == "setnx" {
		nodes = []string{"primary"}
	}
	return whileDown(ctx, stack.Faults, nodes, func() error { return nil })
}

// whileDown kills nodes, and starts them again when do has returned.
func whileDown(ctx context.Context, faults env.Faults, nodes []string, do func() error) error {
	for _, n := range nodes {
		if err := faults.Kill(n); err != nil {
			return err
		}
	}
	err := do()
	for _, n := range nodes {
		_, failed := faults.Restart(ctx, n)
		err = errors.Join(err, failed)
	}
	return err
}

func (l redlockLoss) String() string {
	return fmt.Sprintf("%s, %s %s: %d of %d locks granted twice",
		l.Path, units.Count(l.Nodes, "server"), l.Fault, l.DoubleGrants, l.Locks)
}

// judgeRedlock compares Redlock with SETNX, whose only server loses every lock. The risk
// is lower if losing a minority is safe, and remains if losing more is not.
func judgeRedlock(all list[redlockLoss]) Judgment {
	var control, few, many, three int
	held := true
	for _, r := range all {
		held = held && r.Locks > 0
		switch {
		case r.Path != "redlock":
			control += r.DoubleGrants
		case r.Fault == faultBareQuorum:
			three += r.DoubleGrants
		case r.Majority:
			many += r.DoubleGrants
		default:
			few += r.DoubleGrants
		}
	}
	switch {
	case len(all) == 0 || !held:
		return notRun("the first client was granted nothing")
	case control == 0:
		return notRun("the control, SETNX, lost no lock in a restart")
	case many == 0 && few == 0 && three == 0:
		return fails("no fault caused a double grant")
	case few > 0:
		return limited("even losing a minority caused %d double grants", few)
	}
	unsafe := "losing three does, as does losing one of a bare quorum"
	switch {
	case three == 0:
		unsafe = "losing three does"
	case many == 0:
		unsafe = "losing one of a bare quorum does"
	}
	return holds("losing one or two of five nodes causes no double grant; %s", unsafe)
}
