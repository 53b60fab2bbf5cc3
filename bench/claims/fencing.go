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
	Needs: []Need{Replication, Sentinels, Ledger},
	Takes: 7 * time.Second,
	experiment: test(after(faults{
		scenarios: "paused-holder:before-read,paused-holder:between-read-and-write,paused-holder:after-write",
		paths:     "fencing,setnx", trials: 3,
	}, countOversleepers), judgeOversleepers),
}

// oversleeper has the holders that were stopped at one point of a path.
type oversleeper struct {
	counted
	Path     string `json:"path"`
	Point    string `json:"stopped"`
	Holders  int    `json:"holders"`  // stopped with a lock, and resumed after another client had it
	Rejected int    `json:"rejected"` // refused as stale after they resumed
	Charged  int    `json:"charged"`  // charged after they resumed
	Twice    int64  `json:"double_charges"`
}

func countOversleepers(found []scenario) (all list[oversleeper], err error) {
	for _, s := range found {
		o := oversleeper{counted: s.count(), Path: s.PathLabel(), Point: s.Variant, Twice: s.DoubleCharges}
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
func (o *oversleeper) add(op history.Op, fault int64) {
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

func (o oversleeper) String() string {
	return fmt.Sprintf("%s, stopped %s: of %d holders that went on %d were rejected and %d charged, %d orders were charged twice",
		o.Path, strings.ReplaceAll(o.Point, "-", " "), o.Holders, o.Rejected, o.Charged, o.Twice)
}

// judgeOversleepers rejects the claim if a single order was charged twice in
// spite of the guard. Holders that were stopped after their charge have nothing
// left to reject.
func judgeOversleepers(all list[oversleeper]) Judgement {
	holders, rejected, late := 0, 0, 0
	unguarded := int64(0)
	for _, o := range all {
		switch {
		case o.few():
			return o.tooFew()
		case o.Path != "fencing":
			unguarded += o.Twice
		case o.Twice > 0:
			return fails("%d orders were charged twice by holders that were stopped %s", o.Twice, strings.ReplaceAll(o.Point, "-", " "))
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
	Needs:      []Need{Replication, Ledger},
	Takes:      time.Second,
	experiment: test(on(env.Spec{Replicas: 1, Ledger: true}, chargeAgain), judgeChargedAgain),
}

// chargedAgain says what two holders charged, one after the other, each with a
// correct token.
type chargedAgain struct {
	Checked   chargedBy `json:"state_checked"`
	Unchecked chargedBy `json:"state_not_checked"`
}

type chargedBy struct {
	Orders int   `json:"orders"`
	Twice  int   `json:"charged_twice"`
	Stale  int   `json:"rejected"`
	Higher int   `json:"tokens_higher"` // second tokens that were above the first
	First  int64 `json:"first_order"`
}

func chargeAgain(ctx context.Context, _ *lab, stack *env.Stack) (m chargedAgain, err error) {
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
	m.Checked, m.Unchecked = chargedBy{Orders: orders}, chargedBy{Orders: orders, First: orders}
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
func (by *chargedBy) charge(ctx context.Context, s *workloads.Session, t *ledger.Tables, check bool) error {
	for order := by.First; order < by.First+int64(by.Orders); order++ {
		first, err := by.chargeUnder(ctx, s, order, check)
		if err != nil {
			return err
		}
		second, err := by.chargeUnder(ctx, s, order, check)
		if err != nil {
			return err
		}
		if second > first {
			by.Higher++
		}
	}
	charges, err := t.Charges(ctx, by.First, int64(by.Orders))
	for _, n := range charges {
		if n > 1 {
			by.Twice++
		}
	}
	return err
}

// chargeUnder takes the order's lock for the shortest possible time, and
// charges the order with its token.
func (by *chargedBy) chargeUnder(ctx context.Context, s *workloads.Session, order int64, check bool) (token uint64, err error) {
	lease, err := s.Locker.TryLock(ctx, prefix+"order:"+strconv.FormatInt(order, 10), 5*time.Millisecond)
	if err != nil {
		return 0, fmt.Errorf("taking the lock of order %d: %w", order, err)
	}
	read, err := s.Guard.Read(ctx, order, lease.Token())
	if errors.Is(err, ledger.ErrStale) {
		by.Stale++
		return lease.Token(), nil
	}
	if err != nil || check && read.Paid {
		return lease.Token(), err
	}
	outcome, err := s.Guard.Charge(ctx, read, lease.Token())
	if outcome == ledger.Stale {
		by.Stale++
	}
	return lease.Token(), err
}

func (m chargedAgain) String() string {
	return fmt.Sprintf("With the order's state checked under the token, %d of %d orders were charged twice; without, %d of %d. Tokens rejected: %d and %d.",
		m.Checked.Twice, m.Checked.Orders, m.Unchecked.Twice, m.Unchecked.Orders, m.Checked.Stale, m.Unchecked.Stale)
}

// judgeChargedAgain judges the token alone. So it looks at what was charged
// when nothing else was checked.
func judgeChargedAgain(m chargedAgain) Judgement {
	u := m.Unchecked
	switch {
	case u.Orders == 0 || u.Higher < u.Orders:
		return notRun("only %d of %d second holders had a higher token than the first", u.Higher, u.Orders)
	case u.Twice == 0:
		return holds("none of %d was charged twice", u.Orders)
	case m.Checked.Twice > 0:
		return fails("not even with the order's state checked: %d of %d were charged twice", m.Checked.Twice, m.Checked.Orders)
	case u.Twice < u.Orders:
		return limited("%d of %d were charged twice", u.Twice, u.Orders)
	}
	return fails("each second holder comes with a higher token, and passes, rightly: a token orders the holders. It takes the order's state, read under the token, to charge once")
}

var fencingSource = Claim{
	ID:        "fencing-source",
	Statement: "Fencing tokens can be minted in the Redis that grants the lock.",
	Method: "Replication is black-holed; a client is granted locks and tokens, reads the orders under them, and the primary is killed. After the failover " +
		"another is granted the same locks in the same order, and reads the orders under its tokens: of the same Redis, and of the ledger's sequence.",
	Needs:      []Need{Replication, Sentinels, Ledger},
	Takes:      3 * time.Second,
	experiment: test(on(lossy(true), mintTokens), judgeSources),
}

// tokenSources says what happened to tokens, by where they were minted.
type tokenSources struct {
	Redis  minted `json:"redis"`
	Ledger minted `json:"ledger"`
}

type minted struct {
	Locks    int `json:"locks"`            // granted again after the failover
	Repeated int `json:"repeated_tokens"`  // of these, with the first holder's token again
	Lower    int `json:"lower_tokens"`     // of these, with a lower token
	Refused  int `json:"rightful_refused"` // second holders that the ledger refused as stale when they read
}

func mintTokens(ctx context.Context, l *lab, stack *env.Stack) (m tokenSources, err error) {
	t, err := createOrders(ctx, stack, 2*mintedLocks)
	if err != nil {
		return m, err
	}
	defer t.Close()
	redis := source{path: "fencing", tokens: map[int]uint64{}}
	ledger := source{path: "fencing:token=ledger", first: mintedLocks, tokens: map[int]uint64{}}
	take := func() error { return errors.Join(redis.take(ctx, stack), ledger.take(ctx, stack)) }
	if _, err := loseInFailover(ctx, l, stack, take); err != nil {
		return m, err
	}
	err = take()
	return tokenSources{redis.minted, ledger.minted}, err
}

// source has the locks whose tokens come from one place.
type source struct {
	path   string
	first  int64          // its first order
	tokens map[int]uint64 // of the first holders, by lock
	minted
}

const mintedLocks = 10 // of each source

// take lets a new client take every lock, and read the orders with its tokens.
// The second time it compares them with the first holder's.
func (s *source) take(ctx context.Context, stack *env.Stack) error {
	session, err := open(ctx, stack, s.path, workloads.Settings{})
	if err != nil {
		return err
	}
	defer session.Close()
	for i := range mintedLocks {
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
				s.Refused++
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

func (m minted) text() string {
	return fmt.Sprintf("of %d locks granted a second time %d came with the first holder's token and %d with a lower one, and the ledger refused %d of these rightful holders",
		m.Locks, m.Repeated, m.Lower, m.Refused)
}

func (m tokenSources) String() string {
	return "Minted in the same Redis: " + m.Redis.text() + ". By the ledger's sequence: " + m.Ledger.text() + "."
}

// judgeSources rejects the claim if a rightful holder was refused. The ledger
// could accept equal tokens, but then it would also accept the old holder with
// the same token. If tokens went back but nobody was refused, that is a limit.
func judgeSources(m tokenSources) Judgement {
	r := m.Redis
	back := r.Repeated + r.Lower
	switch {
	case r.Locks == 0:
		return notRun("no lock was granted a second time")
	case back == 0:
		return holds("every token of %d was above the first holder's", r.Locks)
	case r.Refused == 0:
		return limited("%d of %d tokens were not above the first holder's, and nobody was refused for it", back, r.Locks)
	}
	reason := "the counter goes back with the lost writes, and the ledger refuses the rightful holder"
	if m.Ledger.Locks > 0 && m.Ledger.Repeated+m.Ledger.Lower == 0 {
		reason += "; those of the ledger's sequence did not go back"
	}
	return fails("%s", reason)
}
