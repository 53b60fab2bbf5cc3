package claims

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"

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
	Method: "Of three nodes two are killed, and locks are asked for meanwhile, one after the other; " +
		"then one is started again, and it is asked until a " +
		"lock is granted.",
	Needs:      []Need{Etcd, ZooKeeper},
	Estimate:   14 * time.Second,
	experiment: newExperiment(loseMajorities, judgeMajorities),
}

// lostMajority says what a service granted without a majority, and after its
// return.
type lostMajority struct {
	Service  string `json:"service"`
	Before   bool   `json:"granted_before"`
	Attempts int    `json:"asked_without"`
	Granted  int    `json:"granted_without"`
	// LongestNS is the longest wait for an answer without a majority. Requests
	// time out after a second.
	LongestNS int64 `json:"longest_answer_ns"`
	// RecoveryAttempts is how many locks were asked for after the majority's return.
	RecoveryAttempts int `json:"asked_again"`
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

func loseMajorities(ctx context.Context, l *runner) (all list[lostMajority], err error) {
	for _, service := range []*env.Service{etcd.Servers, zookeeper.Servers} {
		loseMajority := func(ctx context.Context, l *runner, stack *env.Stack) (m lostMajority, err error) {
			session, err := open(ctx, stack, service.Name, workloads.Settings{TTL: 30 * time.Second})
			if err != nil {
				return m, err
			}
			defer session.Close()
			return killTwo(ctx, service.Name, stack.Faults, session.Locker, l.watch)
		}
		m, err := withStack(env.Spec{NoRedis: true, Services: env.Services{service: 3}}, loseMajority)(ctx, l)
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
	watch("two of three killed: asking " + label)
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
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return m, err
		}
	}
	watch("one of two started again: asking " + label)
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
		again = units.Duration(*m.RecoveryNS) + " after one was started again"
	}
	return fmt.Sprintf("%s granted %d of %d locks without a majority (longest wait for an answer %s), and again %s",
		m.Service, m.Granted, m.Attempts, units.Duration(m.LongestNS), again)
}

// judgeMajorities needs a lock that was granted before, and one after.
// Otherwise the missing majority may not be the reason.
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
			return notRun("%s was asked for nothing with a majority back", m.Service)
		default:
			never = append(never, m.Service)
		}
	}
	switch {
	case len(all) == 0:
		return notRun("no service was tried")
	case stopped == 0:
		return fails("all of them granted locks without one")
	case stopped < len(all):
		return limited("%d of %d did", stopped, len(all))
	case len(never) > 0:
		return limited("and %s granted nothing within %v of having one back", strings.Join(never, " and "), recoveryTimeout)
	}
	return holds("nothing was granted without one, and again with two of three")
}

var redlock = Claim{
	ID:        "redlock",
	Statement: "Redlock lowers the probability of loss, it does not remove it.",
	Method: "Locks on five independent servers without persistence. One, two or three of these are killed and come back " +
		"empty, or lose the locks as if their " +
		"clocks had jumped (PEXPIRE to 1 ms); or one is restarted after only three had granted. Then a second client asks. " +
		"The same for plain SETNX and its one server.",
	Needs:      []Need{RedlockNodes},
	Estimate:   time.Second,
	experiment: newExperiment(withStack(env.Spec{RedlockNodes: 5}, breakRedlock), judgeRedlock),
}

// redlockLoss says what a second client was granted after a fault.
type redlockLoss struct {
	Path         string `json:"path"`
	Fault        string `json:"fault"`
	Nodes        int    `json:"nodes"` // how many nodes had the fault
	Locks        int    `json:"locks"` // the first client's locks
	DoubleGrants int    `json:"granted_twice"`
	Majority     bool   `json:"majority"` // these nodes, with those that had not granted the lock, are a majority
}

const (
	faultRestart    = "restarted empty"
	faultClock      = "clock jumped"
	faultBareQuorum = "restarted empty, of three that had granted"
)

func breakRedlock(ctx context.Context, l *runner, stack *env.Stack) (all list[redlockLoss], err error) {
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
		l.watch(fmt.Sprintf("%s: %d nodes %s", loss.Path, loss.Nodes, loss.Fault))
		var keys []string // new ones for each fault
		for key := range 10 {
			keys = append(keys, fmt.Sprintf("%sredlock:%d:%d", prefix, i, key))
		}
		if err := loss.measure(ctx, stack, keys); err != nil {
			return nil, fmt.Errorf("%s, %d nodes %s: %w", loss.Path, loss.Nodes, loss.Fault, err)
		}
		all = append(all, loss)
	}
	return all, nil
}

// measure lets one client take the locks, causes the fault, and lets another
// client ask for them.
func (r *redlockLoss) measure(ctx context.Context, stack *env.Stack, keys []string) error {
	first, err := open(ctx, stack, r.Path, redlockClient) // before any server is down
	if err != nil {
		return err
	}
	defer first.Close()
	var absent []string
	if r.Fault == faultBareQuorum {
		absent = []string{"redlock-4", "redlock-5"}
	}
	err = whileDown(ctx, stack.Faults, absent, func() (err error) {
		r.Locks, err = acquireAll(ctx, first, keys)
		return err
	})
	if err != nil {
		return err
	}
	if err := r.inject(ctx, stack, keys); err != nil {
		return err
	}
	second, err := open(ctx, stack, r.Path, redlockClient)
	if err != nil {
		return err
	}
	defer second.Close()
	r.DoubleGrants, err = acquireAll(ctx, second, keys)
	return err
}

// redlockClient may take longer, as it has to find out which servers are down.
var redlockClient = workloads.Settings{OpTimeout: 2 * time.Second, TTL: time.Minute}

// inject causes the fault on the first of the path's servers.
func (r *redlockLoss) inject(ctx context.Context, stack *env.Stack, keys []string) error {
	if r.Fault == faultClock {
		for _, addr := range stack.RedlockNodes[:r.Nodes] {
			if err := expire(ctx, client(stack, addr), keys); err != nil {
				return err
			}
		}
		return sleep(ctx, 20*time.Millisecond)
	}
	nodes := []string{"redlock-1", "redlock-2", "redlock-3"}[:r.Nodes]
	if r.Path == "setnx" {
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

// expire has the keys run out in a millisecond.
func expire(ctx context.Context, c *redis.Client, keys []string) error {
	defer c.Close()
	for _, key := range keys {
		if err := c.PExpire(ctx, key, time.Millisecond).Err(); err != nil {
			return err
		}
	}
	return nil
}

// acquireAll lets a client ask for every lock, and returns how many it got. It does
// not release them.
func acquireAll(ctx context.Context, client *workloads.Session, keys []string) (granted int, err error) {
	for _, key := range keys {
		switch _, err := client.Locker.TryLock(ctx, key, time.Minute); {
		case err == nil:
			granted++
		case !errors.Is(err, lock.ErrHeld):
			return granted, err
		}
	}
	return granted, nil
}

func (r redlockLoss) String() string {
	servers := "servers"
	if r.Nodes == 1 {
		servers = "server"
	}
	return fmt.Sprintf("%s, %d %s %s: %d of %d locks granted twice",
		r.Path, r.Nodes, servers, r.Fault, r.DoubleGrants, r.Locks)
}

// judgeRedlock compares Redlock with SETNX, whose only server loses every lock.
// The probability is lower if the loss of a minority lets nothing through. It
// is not removed if the loss of more servers does.
func judgeRedlock(all list[redlockLoss]) Judgment {
	control, few, many, three := 0, 0, 0, 0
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
		return notRun("the restart of its one server lost none of SETNX's locks")
	case many == 0 && few == 0 && three == 0:
		return fails("no fault that was tried had a lock granted twice")
	case few > 0:
		return limited("even the loss of a minority had %d locks granted twice", few)
	}
	unsafe := "three do, and so does one where only three had granted"
	switch {
	case three == 0:
		unsafe = "three do"
	case many == 0:
		unsafe = "one does where only three had granted"
	}
	return holds("one or two servers lost of five let nothing through, which is all that SETNX has; %s", unsafe)
}
