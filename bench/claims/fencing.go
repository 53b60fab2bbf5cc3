package claims

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockcost/bench/internal/client"
	"lockcost/bench/internal/history"
	"lockcost/env"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
)

var fencingRejects = Claim{
	ID:        "fencing-rejects",
	Statement: "The downstream service rejects a holder with a stale token.",
	Method: "Pause the holder past its TTL (before the read, before the charge or after it) while another client " +
		"does the job, then resume it. Repeat without a guard.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 7 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "paused-holder:before-read,paused-holder:between-read-and-write,paused-holder:after-write",
		paths:     "fencing,setnx", trials: 3,
	}, each(countPausedHolders)), judgePausedHolders),
}

// pausedHolders counts the holders that were paused at one point of the job.
type pausedHolders struct {
	trialCount
	Path             string `json:"path"`
	Point            string `json:"paused_at"`
	Holders          int    `json:"holders"`  // resumed after another client had acquired the lock
	Rejected         int    `json:"rejected"` // refused as stale after they resumed
	Charged          int    `json:"charged"`  // charged after they resumed
	DuplicateCharges int64  `json:"double_charges"`
}

func countPausedHolders(s scenario) pausedHolders {
	o := pausedHolders{trialCount: s.count(), Path: s.PathLabel(), Point: s.Variant, DuplicateCharges: s.DuplicateCharges}
	for _, h := range s.histories {
		for _, op := range h.Ops {
			if op.Client == env.Clients[0] && op.Acquire.Result == history.Granted {
				o.add(op, h.FaultNS)
			}
		}
	}
	return o
}

func (o *pausedHolders) add(op history.Op, fault int64) {
	o.Holders++
	for _, step := range []*history.Step{op.Read, op.Charge} {
		if step == nil || step.ReturnedNS < fault {
			continue
		}
		switch step.Result {
		case history.Stale:
			o.Rejected++
		case history.Charged:
			o.Charged++
		}
	}
}

func (o pausedHolders) String() string {
	return fmt.Sprintf("%s, paused %s: of %d resumed holders, %d were rejected and %d charged (%d duplicate charges)",
		o.Path, strings.ReplaceAll(o.Point, "-", " "), o.Holders, o.Rejected, o.Charged, o.DuplicateCharges)
}

// judgePausedHolders rejects the claim on a single duplicate charge. A holder paused after
// its charge has no write left to reject.
func judgePausedHolders(all list[pausedHolders]) Judgment {
	var holders, rejected, late int
	unguarded := int64(0)
	for _, o := range all {
		switch {
		case o.insufficient():
			return o.notRun()
		case o.Path != "fencing":
			unguarded += o.DuplicateCharges
		case o.DuplicateCharges > 0:
			return fails("%d orders were charged twice by holders paused %s",
				o.DuplicateCharges, strings.ReplaceAll(o.Point, "-", " "))
		case o.Point == "after-write":
			late += o.Holders
		default:
			holders, rejected = holders+o.Holders, rejected+o.Rejected
		}
	}
	switch {
	case holders == 0:
		return notRun("no holder resumed")
	case unguarded == 0:
		return notRun("no duplicate charge even without a guard: the holders never lost their locks")
	case rejected < holders:
		return limited("%d of %d were rejected; the others caused no duplicate charge", rejected, holders)
	}
	return holds("all %d stale holders were rejected; another %d had already charged. Without a guard, "+
		"%d orders were charged twice",
		holders, late, unguarded)
}

var fencingOnce = Claim{
	ID:        "fencing-once",
	Statement: "A fencing token alone prevents the second charge.",
	Method: "Two successive holders charge the same order, each with a valid token: " +
		"once checking that it is unpaid, and once without that check.",
	Needs:      []Need{OneReplica, Ledger},
	Estimate:   time.Second,
	experiment: newExperiment(withStack(env.Spec{Replicas: 1, Ledger: true}, chargeAgain), judgeRepeatedCharges),
}

// repeatedCharges counts the charges of two successive holders with valid tokens.
type repeatedCharges struct {
	Checked   chargeCounts `json:"state_checked"`
	Unchecked chargeCounts `json:"state_not_checked"`
}

type chargeCounts struct {
	Orders     int   `json:"orders"`
	Duplicates int   `json:"charged_twice"`
	Stale      int   `json:"rejected"`
	Higher     int   `json:"tokens_higher"` // second tokens that were above the first
	First      int64 `json:"first_order"`
}

func chargeAgain(ctx context.Context, r *runner, stack *env.Stack) (m repeatedCharges, err error) {
	const orders = 20
	t, err := createOrders(ctx, stack, 2*orders)
	if err != nil {
		return m, err
	}
	defer t.Close()
	// The TTL is very short, so that the next holder can follow.
	s, err := r.open(ctx, stack, "fencing", workloads.Settings{TTL: 5 * time.Millisecond, AcquireTimeout: 5 * time.Second})
	if err != nil {
		return m, err
	}
	defer s.Close()
	m.Checked = chargeCounts{Orders: orders}
	m.Unchecked = chargeCounts{Orders: orders, First: orders}
	err = errors.Join(m.Checked.charge(ctx, s, t, true), m.Unchecked.charge(ctx, s, t, false))
	return m, err
}

func createOrders(ctx context.Context, stack *env.Stack, n int) (*ledger.Tables, error) {
	t, err := ledger.CreateTables(ctx, stack.Ledger, tables)
	if err != nil {
		return nil, err
	}
	if err := t.Seed(ctx, 0, n); err != nil {
		return nil, errors.Join(err, t.Close())
	}
	return t, nil
}

// charge lets two holders do the job of each order.
func (counts *chargeCounts) charge(ctx context.Context, c *client.Client, t *ledger.Tables, check bool) error {
	for order := counts.First; order < counts.First+int64(counts.Orders); order++ {
		var tokens [2]uint64
		for i := range tokens {
			lease, err := c.Locker.TryLock(ctx, client.Key(prefix, order), c.Settings.TTL)
			if err != nil {
				return fmt.Errorf("acquiring the lock of order %d: %w", order, err)
			}
			tokens[i] = lease.Token()
			var outcome ledger.Outcome
			read, err := c.Guard.Read(ctx, order, tokens[i])
			if err == nil && (!check || !read.Paid) {
				outcome, err = c.Guard.Charge(ctx, read, tokens[i])
			}
			if errors.Is(err, ledger.ErrStale) || outcome == ledger.Stale {
				counts.Stale++
			} else if err != nil {
				return err
			}
		}
		if tokens[1] > tokens[0] {
			counts.Higher++
		}
	}
	charges, err := t.Audit(ctx, counts.First, counts.Orders)
	counts.Duplicates = int(charges.Duplicated)
	return err
}

func (m repeatedCharges) String() string {
	return fmt.Sprintf("With the order's state checked under the token, %d of %d orders were charged twice; without, "+
		"%d of %d. Tokens rejected: %d and %d.",
		m.Checked.Duplicates, m.Checked.Orders, m.Unchecked.Duplicates, m.Unchecked.Orders, m.Checked.Stale,
		m.Unchecked.Stale)
}

// judgeRepeatedCharges judges by the orders whose state was not checked, because the claim
// is about the token alone.
func judgeRepeatedCharges(m repeatedCharges) Judgment {
	u := m.Unchecked
	switch {
	case u.Orders == 0 || u.Higher < u.Orders:
		return notRun("only %d of %d second holders had a higher token than the first", u.Higher, u.Orders)
	case u.Duplicates == 0:
		return holds("none of %d was charged twice", u.Orders)
	case m.Checked.Duplicates > 0:
		return fails("not even with the order's state checked: %d of %d were charged twice",
			m.Checked.Duplicates, m.Checked.Orders)
	case u.Duplicates < u.Orders:
		return limited("%d of %d were charged twice", u.Duplicates, u.Orders)
	}
	return fails("a token only orders the holders, so the second is accepted; charging once requires checking the " +
		"order's state under the token")
}

var fencingSource = Claim{
	ID:        "fencing-source",
	Statement: "Fencing tokens can be minted in the Redis that grants the lock.",
	Method: "Black-hole replication, acquire locks, read the orders with their tokens and kill the primary. " +
		"Repeat after the failover. Compare tokens from Redis with tokens from a sequence in the ledger.",
	Needs:      []Need{OneReplica, Sentinels, Ledger},
	Estimate:   3 * time.Second,
	experiment: newExperiment(withStack(failoverSpec(true), mintTokens), judgeSources),
}

// tokenSources compares tokens after a failover by their source.
type tokenSources struct {
	Redis  tokenCounts `json:"redis"`
	Ledger tokenCounts `json:"ledger"`
}

type tokenCounts struct {
	Locks           int `json:"locks"`            // granted again after the failover
	Repeated        int `json:"repeated_tokens"`  // of these, with the first holder's token again
	Lower           int `json:"lower_tokens"`     // of these, with a lower token
	FalseRejections int `json:"false_rejections"` // valid holders that the ledger rejected as stale
}

func mintTokens(ctx context.Context, r *runner, stack *env.Stack) (m tokenSources, err error) {
	t, err := createOrders(ctx, stack, 2*locksPerSource)
	if err != nil {
		return m, err
	}
	defer t.Close()
	// round takes every lock with new clients and reads the orders: first with tokens from
	// Redis, then from the ledger.
	var ops []history.Op
	round := func() error {
		for i, label := range []string{"fencing", "fencing:token=ledger"} {
			c, err := r.open(ctx, stack, label, workloads.Settings{TTL: time.Minute})
			if err != nil {
				return err
			}
			defer c.Close()
			jobs, err := acquire(ctx, c, int64(i)*locksPerSource, locksPerSource, history.Granted)
			if err != nil {
				return err
			}
			for _, j := range jobs {
				if !j.Read() && j.Op.Read.Result != history.Stale {
					return fmt.Errorf("reading order %d: %s", j.Op.Order, j.Op.Read.Result)
				}
				ops = append(ops, j.Op)
			}
		}
		return nil
	}
	if _, err := loseInFailover(ctx, r, stack, round); err != nil {
		return m, err
	}
	if err := round(); err != nil {
		return m, err
	}
	for i, op := range ops[2*locksPerSource:] {
		[]*tokenCounts{&m.Redis, &m.Ledger}[i/locksPerSource].add(ops[i], op)
	}
	return m, nil
}

const locksPerSource = 10

// add compares the two holders of a lock.
func (m *tokenCounts) add(first, second history.Op) {
	m.Locks++
	switch {
	case second.Token == first.Token:
		m.Repeated++
	case second.Token < first.Token:
		m.Lower++
	}
	if second.Read.Result == history.Stale {
		m.FalseRejections++
	}
}

func (m tokenCounts) text() string {
	return fmt.Sprintf("of %d re-granted locks, %d had a repeated token and %d a lower one, causing %d false rejections",
		m.Locks, m.Repeated, m.Lower, m.FalseRejections)
}

func (m tokenSources) String() string {
	return "Minted in the same Redis: " + m.Redis.text() + ". By the ledger's sequence: " + m.Ledger.text() + "."
}

// judgeSources rejects the claim on a false rejection. The ledger cannot avoid those by
// accepting equal tokens, because it would then accept the stale holder too.
func judgeSources(m tokenSources) Judgment {
	r := m.Redis
	regressed := r.Repeated + r.Lower
	switch {
	case r.Locks == 0:
		return notRun("no lock was granted a second time")
	case regressed == 0:
		return holds("all %d tokens increased", r.Locks)
	case r.FalseRejections == 0:
		return limited("%d of %d tokens did not increase, but no holder was rejected", regressed, r.Locks)
	}
	reason := "the counter rolls back with the lost writes, so the ledger rejects the valid holder"
	if m.Ledger.Locks > 0 && m.Ledger.Repeated+m.Ledger.Lower == 0 {
		reason += "; the ledger's sequence stayed monotonic"
	}
	return fails("%s", reason)
}
