package check

import (
	"context"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"lockcost/workloads/provider"
)

// trial is one order, with the faults that apply to it and the log of what happens to it.
type trial struct {
	*service
	order string
	card  string // the command that asks for the payment: Plan.Pay or Plan.PayOtherCard
	// holder is the instance that called the provider first, and other is the other one. Both are nil until that call.
	holder, other *instance
	summary       string // replaces the check's summary, if it is not empty

	ctx      context.Context // the context of the requests
	cancel   context.CancelFunc
	requests sync.WaitGroup

	// Faults at the provider.
	replies  gate         // holds back the replies to payments
	drops    atomic.Int64 // how many more replies to drop
	declines atomic.Bool
	// Faults at the ledger.
	slow       atomic.Pointer[instance] // the instance that the gates queries and results apply to
	queries    gate
	results    gate
	untilStall atomic.Int64 // results shuts after this many more queries of that instance
	rtt        atomic.Int64 // a time.Duration that is added to the queries of both instances
	// Other faults.
	stopped   family // the processes that are paused
	disturbed bool   // Redis needs to be restored

	mu   sync.Mutex
	log  events
	keys map[key]bool // the keys written in this trial, and whether each still exists
}

func newTrial(ctx context.Context, s *service, order string) *trial {
	t := &trial{service: s, order: order, card: s.plan.Pay, keys: map[key]bool{}}
	t.ctx, t.cancel = context.WithCancel(ctx)
	return t
}

// endFaults ends all faults except those of Redis.
func (t *trial) endFaults() {
	t.drops.Store(0)
	t.declines.Store(false)
	t.rtt.Store(0)
	t.slow.Store(nil)
	t.resume()
	t.replies.open()
	t.queries.open()
	t.results.open()
}

// close ends the faults, and kills the commands that are still running.
func (t *trial) close() {
	t.endFaults()
	t.cancel()
	t.requests.Wait()
}

// events returns the log so far.
func (t *trial) events() events {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clip(t.log) // no copy is needed, since the log is only appended to
}

// record logs an event. It first waits until everything that Redis has done so far is in the log, so that the
// log has the true order.
func (t *trial) record(e event) event {
	t.redis.sync()
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.append(e)
}

// append adds an event to the log. The caller must hold t.mu.
func (t *trial) append(e event) event {
	e.seq, e.at = len(t.log)+1, time.Now()
	t.log = append(t.log, e)
	switch e.kind {
	case created:
		t.keys[e.key] = true
	case deleted, expired, lost:
		t.keys[e.key] = false
	}
	return e
}

func (t *trial) note(k kind, text string) event { return t.record(event{kind: k, text: text}) }

// mark logs an event that does not appear in the timeline. It serves as a position in the log, to select the
// events before or after it.
func (t *trial) mark() event { return t.note(noted, "") }

func (t *trial) command(c command) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, name := range c.args[1:] {
		k := key{c.db, name}
		if _, written := t.keys[k]; written || i == 0 && c.sets() {
			t.append(event{kind: commanded, key: k, command: c})
		}
	}
}

func (t *trial) notification(name string, k key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	exists := t.keys[k]
	switch {
	case !exists && !slices.Contains([]string{"del", "rename_from", "expired", "expire"}, name):
		t.append(event{kind: created, key: k})
	case !exists: // the key is older than this trial
	case name == "del" || name == "rename_from":
		t.append(event{kind: deleted, key: k})
	case name == "expired":
		t.append(event{kind: expired, key: k})
	case name == "expire":
		t.append(event{kind: leased, key: k})
	}
}

// ask starts the command that asks an instance to pay the order.
func (t *trial) ask(in *instance) event {
	request, command := t.record(event{kind: asked, instance: in.name}), t.card
	flag := "--pay"
	if command != t.plan.Pay {
		flag = "--pay-other-card"
	}
	t.requests.Go(func() {
		output, err := runCommand(t.ctx, flag, command, t.plan.Dir, in.environ(t.order))
		t.record(event{kind: answered, instance: in.name, start: request.seq, answer: answer{output, err}})
	})
	return request
}

// reply decides when, and whether, the provider replies to a call.
func (t *trial) reply(ctx context.Context, in *instance, c provider.Call) (deliver bool) {
	pass, _ := t.replies.arrive()
	call := t.record(event{kind: called, instance: in.name, call: c})
	end := event{kind: replied, instance: in.name, start: call.seq}
	if c.Outcome == provider.Charged || c.Outcome == provider.Replayed {
		select {
		case <-pass:
			if t.drops.Add(-1) >= 0 {
				end.kind = dropped
			}
		case <-ctx.Done():
			end.kind = abandoned
			defer func() { <-pass }() // keep the payment in progress, although its caller has left
		}
	}
	t.record(end)
	return end.kind == replied
}

var commit = regexp.MustCompile(`(?i)\bcommit\b`)

// query is called before a request of an instance reaches the ledger. It logs the request, delays it if a fault
// says so, and reports whether the ledger will reply to it.
func (t *trial) query(in *instance, data []byte) bool {
	const comStmtClose = 0x19 // the only common request of MySQL without a reply
	if len(data) == 9 && data[4] == comStmtClose {
		return false
	}
	t.record(event{kind: queried, instance: in.name, commit: commit.Match(data)})
	time.Sleep(time.Duration(t.rtt.Load()))
	if t.slow.Load() != in {
		return true
	}
	if t.untilStall.Add(-1) == 0 {
		t.results.shut()
	}
	if pass, shut := t.queries.arrive(); shut {
		t.record(event{kind: delayed, instance: in.name, commit: commit.Match(data)})
		<-pass
	}
	return true
}

// result is called before a reply of the ledger reaches an instance.
func (t *trial) result(in *instance) {
	if pass, shut := t.results.arrive(); shut && t.slow.Load() == in {
		t.record(event{kind: stalled, instance: in.name})
		<-pass
	}
}

// pause stops the processes of the instances.
func (t *trial) pause(instances ...*instance) {
	for _, in := range instances {
		t.stopped = append(t.stopped, in.process.family()...)
	}
	t.stopped.signal(syscall.SIGSTOP)
}

func (t *trial) resume() {
	t.stopped.signal(syscall.SIGCONT)
	t.stopped = nil
}
