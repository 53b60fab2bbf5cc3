package claims

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"lockcost/bench/internal/history"
	"lockcost/env"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
)

var fencingRejects = Claim{
	ID:        "fencing-rejects",
	Statement: "The downstream rejects a holder whose token is old.",
	Method: "The holder's process is stopped beyond its lock's TTL, before it reads the order, between reading and charging, or after it has charged, " +
		"while another takes the lock and does the job; then it goes on. The same without a guard.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 7 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "paused-holder:before-read,paused-holder:between-read-and-write,paused-holder:after-write",
		paths:     "fencing,setnx", trials: 3,
	}, countPausedHolders), judgePausedHolders),
}

// pausedHolders has the holders that were stopped at one point of a path.
type pausedHolders struct {
	trialCount
	Path             string `json:"path"`
	Point            string `json:"stopped"`
	Holders          int    `json:"holders"`  // stopped with a lock, and resumed after another client had it
	Rejected         int    `json:"rejected"` // refused as stale after they resumed
	Charged          int    `json:"charged"`  // charged after they resumed
	DuplicateCharges int64  `json:"double_charges"`
}

func countPausedHolders(found []scenario) (all list[pausedHolders], err error) {
	for _, s := range found {
		o := pausedHolders{trialCount: s.count(), Path: s.PathLabel(), Point: s.Variant, DuplicateCharges: s.DuplicateCharges}
		err := s.histories(func(fault int64, ops []history.Op) {
			for _, op := range ops {
				if op.Client == env.Clients[0] && op.Acquire.Result == history.Granted {
					o.add(op, fault)
				}
			}
		})
		if err != nil {
			return nil, err
		}
		all = append(all, o)
	}
	return all, nil
}

// add counts what a stopped holder did.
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
	return fmt.Sprintf("%s, stopped %s: of %d holders that went on %d were rejected and %d charged, %d orders were charged twice",
		o.Path, strings.ReplaceAll(o.Point, "-", " "), o.Holders, o.Rejected, o.Charged, o.DuplicateCharges)
}

// judgePausedHolders rejects the claim if a single order was charged twice in
// spite of the guard. Holders that were stopped after their charge have nothing
// left to reject.
func judgePausedHolders(all list[pausedHolders]) Judgment {
	holders, rejected, late := 0, 0, 0
	unguarded := int64(0)
	for _, o := range all {
		switch {
		case o.insufficient():
			return o.notRun()
		case o.Path != "fencing":
			unguarded += o.DuplicateCharges
		case o.DuplicateCharges > 0:
			return fails("%d orders were charged twice by holders that were stopped %s", o.DuplicateCharges, strings.ReplaceAll(o.Point, "-", " "))
		case o.Point == "after-write":
			late += o.Holders
		default:
			holders, rejected = holders+o.Holders, rejected+o.Rejected
		}
	}
	switch {
	case holders == 0:
		return notRun("no holder went on")
	case unguarded == 0:
		return notRun("without a guard none was charged twice: the holders were not overtaken")
	case rejected < holders:
		return limited("%d of %d were rejected; of the others none charged a second time", rejected, holders)
	}
	return holds("each of %d that had been overtaken was; the %d that had charged before had nothing left to be rejected. Without a guard %d orders were charged twice",
		holders, late, unguarded)
}

var fencingOnce = Claim{
	ID:        "fencing-once",
	Statement: "A fencing token alone prevents the second charge.",
	Method: "A holder charges an order under its token and does not release its lock, which runs out; another is granted the lock with the next token and " +
		"charges too: once asking whether the order is unpaid, and once not.",
	Needs:      []Need{OneReplica, Ledger},
	Estimate:   time.Second,
	experiment: newExperiment(withStack(env.Spec{Replicas: 1, Ledger: true}, chargeAgain), judgeRepeatedCharges),
}

// repeatedCharges says what two holders charged, one after the other, each with a
// correct token.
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

func chargeAgain(ctx context.Context, _ *runner, stack *env.Stack) (m repeatedCharges, err error) {
	const orders = 20
	t, err := createOrders(ctx, stack, 2*orders)
	if err != nil {
		return m, err
	}
	defer t.Close()
	s, err := open(ctx, stack, "fencing", workloads.Settings{AcquireTimeout: 5 * time.Second})
	if err != nil {
		return m, err
	}
	defer s.Close()
	m.Checked, m.Unchecked = chargeCounts{Orders: orders}, chargeCounts{Orders: orders, First: orders}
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
func (counts *chargeCounts) charge(ctx context.Context, s *workloads.Session, t *ledger.Tables, check bool) error {
	for order := counts.First; order < counts.First+int64(counts.Orders); order++ {
		first, err := counts.chargeWithToken(ctx, s, order, check)
		if err != nil {
			return err
		}
		second, err := counts.chargeWithToken(ctx, s, order, check)
		if err != nil {
			return err
		}
		if second > first {
			counts.Higher++
		}
	}
	charges, err := t.Charges(ctx, counts.First, int64(counts.Orders))
	for _, n := range charges {
		if n > 1 {
			counts.Duplicates++
		}
	}
	return err
}

// chargeWithToken takes the order's lock for the shortest possible time, and
// charges the order with its token.
func (counts *chargeCounts) chargeWithToken(ctx context.Context, s *workloads.Session, order int64, check bool) (token uint64, err error) {
	lease, err := s.Locker.TryLock(ctx, prefix+"order:"+strconv.FormatInt(order, 10), 5*time.Millisecond)
	if err != nil {
		return 0, fmt.Errorf("taking the lock of order %d: %w", order, err)
	}
	read, err := s.Guard.Read(ctx, order, lease.Token())
	if errors.Is(err, ledger.ErrStale) {
		counts.Stale++
		return lease.Token(), nil
	}
	if err != nil || check && read.Paid {
		return lease.Token(), err
	}
	outcome, err := s.Guard.Charge(ctx, read, lease.Token())
	if outcome == ledger.Stale {
		counts.Stale++
	}
	return lease.Token(), err
}

func (m repeatedCharges) String() string {
	return fmt.Sprintf("With the order's state checked under the token, %d of %d orders were charged twice; without, %d of %d. Tokens rejected: %d and %d.",
		m.Checked.Duplicates, m.Checked.Orders, m.Unchecked.Duplicates, m.Unchecked.Orders, m.Checked.Stale, m.Unchecked.Stale)
}

// judgeRepeatedCharges judges the token alone. So it looks at what was charged
// when nothing else was checked.
func judgeRepeatedCharges(m repeatedCharges) Judgment {
	u := m.Unchecked
	switch {
	case u.Orders == 0 || u.Higher < u.Orders:
		return notRun("only %d of %d second holders had a higher token than the first", u.Higher, u.Orders)
	case u.Duplicates == 0:
		return holds("none of %d was charged twice", u.Orders)
	case m.Checked.Duplicates > 0:
		return fails("not even with the order's state checked: %d of %d were charged twice", m.Checked.Duplicates, m.Checked.Orders)
	case u.Duplicates < u.Orders:
		return limited("%d of %d were charged twice", u.Duplicates, u.Orders)
	}
	return fails("each second holder comes with a higher token, and passes, rightly: a token orders the holders. It takes the order's state, read under the token, to charge once")
}

var fencingSource = Claim{
	ID:        "fencing-source",
	Statement: "Fencing tokens can be minted in the Redis that grants the lock.",
	Method: "Replication is black-holed; a client is granted locks and tokens, reads the orders under them, and the primary is killed. After the failover " +
		"another is granted the same locks in the same order, and reads the orders under its tokens: of the same Redis, and of the ledger's sequence.",
	Needs:      []Need{OneReplica, Sentinels, Ledger},
	Estimate:   3 * time.Second,
	experiment: newExperiment(withStack(failoverSpec(true), mintTokens), judgeSources),
}

// tokenSources says what happened to tokens, by where they were minted.
type tokenSources struct {
	Redis  tokenCounts `json:"redis"`
	Ledger tokenCounts `json:"ledger"`
}

type tokenCounts struct {
	Locks           int `json:"locks"`            // granted again after the failover
	Repeated        int `json:"repeated_tokens"`  // of these, with the first holder's token again
	Lower           int `json:"lower_tokens"`     // of these, with a lower token
	FalseRejections int `json:"rightful_refused"` // second holders that the ledger refused as stale when they read
}

func mintTokens(ctx context.Context, l *runner, stack *env.Stack) (m tokenSources, err error) {
	t, err := createOrders(ctx, stack, 2*locksPerSource)
	if err != nil {
		return m, err
	}
	defer t.Close()
	redis := tokenSource{path: "fencing", tokens: map[int]uint64{}}
	ledger := tokenSource{path: "fencing:token=ledger", first: locksPerSource, tokens: map[int]uint64{}}
	acquire := func() error { return errors.Join(redis.acquire(ctx, stack), ledger.acquire(ctx, stack)) }
	if _, err := loseInFailover(ctx, l, stack, acquire); err != nil {
		return m, err
	}
	err = acquire()
	return tokenSources{redis.tokenCounts, ledger.tokenCounts}, err
}

// tokenSource has the locks whose tokens come from one place.
type tokenSource struct {
	path   string
	first  int64          // its first order
	tokens map[int]uint64 // of the first holders, by lock
	tokenCounts
}

const locksPerSource = 10 // of each source

// acquire lets a new client take every lock, and read the orders with its tokens.
// The second time it compares them with the first holder's.
func (s *tokenSource) acquire(ctx context.Context, stack *env.Stack) error {
	session, err := open(ctx, stack, s.path, workloads.Settings{})
	if err != nil {
		return err
	}
	defer session.Close()
	for i := range locksPerSource {
		lease, err := session.Locker.TryLock(ctx, prefix+s.path+":"+strconv.Itoa(i), time.Minute)
		if err != nil {
			return fmt.Errorf("taking a lock by %s: %w", s.path, err)
		}
		token := lease.Token()
		_, err = session.Guard.Read(ctx, s.first+int64(i), token)
		if first, again := s.tokens[i]; again {
			s.Locks++
			switch {
			case token == first:
				s.Repeated++
			case token < first:
				s.Lower++
			}
			if errors.Is(err, ledger.ErrStale) {
				s.FalseRejections++
				continue
			}
		}
		if err != nil {
			return err
		}
		s.tokens[i] = token
	}
	return nil
}

func (m tokenCounts) text() string {
	return fmt.Sprintf("of %d locks granted a second time %d came with the first holder's token and %d with a lower one, and the ledger refused %d of these rightful holders",
		m.Locks, m.Repeated, m.Lower, m.FalseRejections)
}

func (m tokenSources) String() string {
	return "Minted in the same Redis: " + m.Redis.text() + ". By the ledger's sequence: " + m.Ledger.text() + "."
}

// judgeSources rejects the claim if a rightful holder was refused. The ledger
// could accept equal tokens, but then it would also accept the old holder with
// the same token. If tokens went back but nobody was refused, that is a limit.
func judgeSources(m tokenSources) Judgment {
	r := m.Redis
	regressed := r.Repeated + r.Lower
	switch {
	case r.Locks == 0:
		return notRun("no lock was granted a second time")
	case regressed == 0:
		return holds("every token of %d was above the first holder's", r.Locks)
	case r.FalseRejections == 0:
		return limited("%d of %d tokens were not above the first holder's, and nobody was refused for it", regressed, r.Locks)
	}
	reason := "the counter goes back with the lost writes, and the ledger refuses the rightful holder"
	if m.Ledger.Locks > 0 && m.Ledger.Repeated+m.Ledger.Lower == 0 {
		reason += "; those of the ledger's sequence did not go back"
	}
	return fails("%s", reason)
}
