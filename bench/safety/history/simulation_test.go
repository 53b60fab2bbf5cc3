package history

import (
	"cmp"
	"encoding/json"
	"math/rand/v2"
	"slices"
	"testing"
)

// simulator models a lock service, a ledger with fencing tokens, and their clients. An
// operation takes effect at a random time between its invocation and its return,
// inclusive. Times are small, so that ties are common.
type simulator struct {
	random  *rand.Rand
	now     int64
	events  []event             // sorted by time
	locks   map[int64]lockState // by order
	counter uint64
	fences  map[int64]uint64 // by order
	ops     []*Op
}

type lockState struct {
	owner *Op
	until int64
}

// event is what happens at a server.
type event struct {
	at  int64
	tie int // random tie-breaker
	do  func()
}

func (w *simulator) at(ns int64, do func()) {
	w.events = append(w.events, event{ns, w.random.Int(), do})
	slices.SortFunc(w.events, func(a, b event) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.tie, b.tie)) })
}

// simulate returns a random history. At dataLossAt, unless it is negative, the service
// loses its locks and its counter falls back, as when a lagging replica is promoted.
func simulate(random *rand.Rand, dataLossAt int64) []Op {
	w := &simulator{random: random, locks: map[int64]lockState{}, fences: map[int64]uint64{}}
	for range 4 + random.IntN(20) {
		w.request(random.Int64N(3), random.Int64N(120))
	}
	if dataLossAt >= 0 {
		w.at(dataLossAt, func() {
			clear(w.locks)
			w.counter -= min(w.counter, 2)
		})
	}
	for len(w.events) > 0 {
		e := w.events[0]
		w.now, w.events = e.at, w.events[1:]
		e.do()
	}
	ops := make([]Op, len(w.ops))
	for i, o := range w.ops {
		ops[i] = *o
	}
	return ops
}

// call schedules do at a random time after invoked, and passes the completed step to done.
func (w *simulator) call(invoked int64, do func() string, done func(s Step)) {
	w.at(invoked+w.delay(), func() {
		result := do()
		done(Step{InvokedNS: invoked, ReturnedNS: w.now + w.delay(), Result: result})
	})
}

// delay is mostly short, and at times longer than any lease.
func (w *simulator) delay() int64 {
	if w.random.IntN(12) == 0 {
		return w.random.Int64N(60)
	}
	return w.random.Int64N(6)
}

func (w *simulator) request(order, invoked int64) {
	o := &Op{Client: "first", Order: order, TTLNS: 5 + w.random.Int64N(35)}
	w.ops = append(w.ops, o)
	replyLost := w.random.IntN(10) == 0
	acquire := func() string {
		if lock, ok := w.locks[order]; ok && w.now < lock.until {
			return Held
		}
		w.locks[order] = lockState{o, w.now + o.TTLNS}
		w.counter++
		o.Token = w.counter
		return Granted
	}
	w.call(invoked, acquire, func(s Step) {
		if replyLost {
			s.Result, o.Token = "redis-timeout", 0
		}
		o.Acquire = s
		if s.Result == Granted {
			w.read(o)
		}
	})
}

func (w *simulator) read(o *Op) {
	read := func() string {
		if o.Token <= w.fences[o.Order] {
			return Stale
		}
		w.fences[o.Order] = o.Token
		return Unpaid
	}
	w.call(o.Acquire.ReturnedNS+w.delay(), read, func(s Step) {
		o.Read = &s
		if s.Result == Stale {
			w.release(o, s.ReturnedNS)
			return
		}
		w.charge(o)
	})
}

func (w *simulator) charge(o *Op) {
	charge := func() string {
		if w.fences[o.Order] != o.Token {
			return Stale
		}
		return Charged
	}
	w.call(o.Read.ReturnedNS+w.delay(), charge, func(s Step) {
		o.Charge = &s
		w.release(o, s.ReturnedNS)
	})
}

// release may never be invoked, reach the server after its client gave up, or
// not at all.
func (w *simulator) release(o *Op, after int64) {
	invoked := after + w.delay()
	release := func() string {
		if w.locks[o.Order].owner != o {
			return Lost
		}
		delete(w.locks, o.Order)
		return Released
	}
	switch w.random.IntN(10) {
	case 0:
	case 1:
		o.Release = step(invoked, invoked+w.delay(), "redis-timeout")
	case 2:
		o.Release = step(invoked, invoked+w.delay(), "redis-timeout")
		w.at(invoked+w.random.Int64N(100), func() { release() })
	default:
		w.call(invoked, release, func(s Step) { o.Release = &s })
	}
}

const simulations = 5000

func TestCheckers_NoFalsePositives(t *testing.T) {
	var outlived, rejected int64
	for seed := range uint64(simulations) {
		ops := simulate(rand.New(rand.NewPCG(seed, 1)), -1)
		overlaps := Overlaps(ops)
		if overlaps.DoubleGrants != 0 || RepeatedTokens(ops) != 0 || FalseRejections(ops) != 0 {
			t.Fatalf("seed %d: double grants %d, repeated tokens %d, false rejections %d, of\n%s",
				seed, overlaps.DoubleGrants, RepeatedTokens(ops), FalseRejections(ops), formatOps(ops))
		}
		outlived += overlaps.OutlivedLeases
		for i := range ops {
			if ops[i].rejection() != nil {
				rejected++
			}
		}
	}
	if outlived == 0 || rejected == 0 {
		t.Errorf("%d leases outlived, %d rejections; want some of each", outlived, rejected)
	}
}

func TestCheckers_DetectDataLoss(t *testing.T) {
	var double, repeated, rejected int
	for seed := range uint64(simulations) {
		ops := simulate(rand.New(rand.NewPCG(seed, 1)), 40)
		if Overlaps(ops).DoubleGrants > 0 {
			double++
		}
		if RepeatedTokens(ops) > 0 {
			repeated++
		}
		if FalseRejections(ops) > 0 {
			rejected++
		}
	}
	if double < simulations/20 || repeated < simulations/20 || rejected < simulations/100 {
		t.Errorf("of %d, only %d with double grants, %d with repeated tokens, %d with false rejections",
			simulations, double, repeated, rejected)
	}
}

func formatOps(ops []Op) []byte {
	text, _ := json.Marshal(sortedByReturn(ops))
	return text
}
