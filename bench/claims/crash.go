package claims

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockcost/bench/failover"
	"lockcost/bench/internal/client"
	"lockcost/bench/internal/history"
	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/units"
	"lockcost/workloads"
)

var asyncLoss = Claim{
	ID:        "async-loss",
	Statement: "SETNX replies before any replica has the key, so a crash loses the lock and a second client gets it.",
	Method: "Black-hole replication, acquire locks with SET NX and verify that the replica lacks them. " +
		"Kill the primary and request the same locks from a second client.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 9 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{scenarios: "crash-unreplicated", paths: "setnx", trials: 6}, countLost),
		judgeLoss),
}

// lostLocks counts the locks that the promoted replica lacked.
type lostLocks struct {
	trialCount
	LossTrials        int   `json:"trials_with_lost_grants"`
	LostGrants        int64 `json:"lost_grants"`
	DoubleGrantTrials int   `json:"trials_with_double_grants"`
	DoubleGrants      int64 `json:"double_grants"`
}

func countLost(found []scenario) lostLocks {
	s := found[0]
	return lostLocks{s.count(), s.trialsWith(results.LostGrant), s.LostGrants, s.trialsWith(results.DoubleGrant),
		s.DoubleGrants}
}

func (m lostLocks) String() string {
	return fmt.Sprintf("%s the promoted replica lacked held locks (%d in total); %s there were double grants "+
		"(%d in total).",
		m.inTrials(m.LossTrials), m.LostGrants, m.inTrials(m.DoubleGrantTrials), m.DoubleGrants)
}

// judgeLoss requires a loss in every trial, because each trial ensures that the locks
// cannot reach the replica.
func judgeLoss(m lostLocks) Judgment {
	switch {
	case m.insufficient():
		return m.notRun()
	case m.DoubleGrantTrials == 0:
		return fails("no lock was granted twice; %s", m.upperBound())
	case m.DoubleGrantTrials < m.Trials:
		return limited("a second client was granted a lost lock only %s", m.inTrials(m.DoubleGrantTrials))
	}
	return holds("every conclusive trial had a double grant. Replication was blocked on purpose: " +
		"see replication-window for losses under normal replication")
}

var promoteTime = Claim{
	ID:        "promote-time",
	Statement: "With down-after 5 s, a new primary accepts writes about 8 s after the crash.",
	Method:    "SIGKILL the primary at 500 acquires/s, with three Sentinels and a down-after of 500 ms, 1 s and 5 s.",
	Needs:     []Need{OneReplica, Sentinels, Ledger, Quiet},
	Estimate:  47 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "crash-steady", paths: "setnx", trials: minTrials, rate: 500,
		downAfter: []time.Duration{500 * time.Millisecond, time.Second, statedDownAfter},
	}, each(timePromotion)), judgePromotions),
}

// promotion has the failovers at one down-after.
type promotion struct {
	trialCount
	DownAfterNS  int64   `json:"down_after_ns"`
	FirstWriteNS []int64 `json:"first_write_ns"` // in each trial, from the crash
	FirstGrantNS []int64 `json:"first_grant_ns"` // when a client first got a lock again
}

// statedDownAfter and statedWrite are the times that the claim states.
const (
	statedDownAfter = 5 * time.Second
	statedWrite     = 8 * time.Second
)

func timePromotion(s scenario) promotion {
	return promotion{s.count(), s.DownAfterNS, s.Durations(results.FirstWrite), s.Durations(results.FirstGrant)}
}

func (p promotion) String() string {
	return fmt.Sprintf("down-after %s: first write %s, first grant to a client %s after the crash",
		units.Duration(p.DownAfterNS), medianAndRange(p.FirstWriteNS), medianAndRange(p.FirstGrantNS))
}

// judgePromotions accepts 6.5 to 9.5 s as "about 8 s". The claim says that 3 s
// come on top of down-after (5 s). Half of that, in either direction, is the
// margin.
func judgePromotions(all list[promotion]) Judgment {
	const margin = (statedWrite - statedDownAfter) / 2
	i := slices.IndexFunc(all, func(p promotion) bool { return p.DownAfterNS == int64(statedDownAfter) })
	if i < 0 {
		return notRun("no trial ran with down-after %v", statedDownAfter)
	}
	p := all[i]
	if p.insufficient() {
		return p.notRun()
	}
	matching := 0
	for _, ns := range p.FirstWriteNS {
		if d := time.Duration(ns) - statedWrite; d.Abs() <= margin {
			matching++
		}
	}
	took := time.Duration(median(p.FirstWriteNS))
	switch matching {
	case p.Trials:
		return holds("every first write came within %s of %s", duration(margin), duration(statedWrite))
	case 0:
		return fails("no first write came within %s of %s: the median is down-after plus %s",
			duration(margin), duration(statedWrite), duration(took-statedDownAfter))
	}
	return limited("%s the first write came within %s of %s",
		p.inTrials(matching), duration(margin), duration(statedWrite))
}

var reconnect = Claim{
	ID:        "reconnect",
	Statement: "After a failover, clients see connection errors once and then recover.",
	Method: "Kill the primary (down-after 500 ms) while two go-redis failover clients with warm pools request " +
		"500 locks/s. Count errors by kind, before and after each client's first success.",
	Needs:    []Need{OneReplica, Sentinels, Ledger, Quiet},
	Estimate: 15 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{scenarios: "crash-steady", paths: "setnx", trials: 4,
		rate: reconnectRate}, countErrors),
		judgeErrors),
}

// reconnectRate is the combined acquire rate of both clients, per second.
const reconnectRate = 500

// failoverErrors sums the clients' errors over all trials.
type failoverErrors struct {
	trialCount
	Clients    int              `json:"clients"`      // in all trials
	Pool       int              `json:"connections"`  // of all clients, when the primary was killed
	Failed     int              `json:"failed"`       // between the crash and the client's first success
	Later      int              `json:"failed_later"` // connection errors after the first success
	LaterOther int              `json:"failed_later_other"`
	Kinds      map[string]int64 `json:"errors"`           // all of these errors, by kind
	SuccessNS  []int64          `json:"first_success_ns"` // for each client, from the crash
	Recovered  int              `json:"recovered"`        // clients that had a success
}

func countErrors(found []scenario) failoverErrors {
	m := failoverErrors{trialCount: found[0].count(), Kinds: map[string]int64{}}
	for _, h := range found[0].histories {
		for _, name := range env.Clients {
			m.Clients++
			m.Pool += failover.Connections(reconnectRate)
			m.add(slices.DeleteFunc(slices.Clone(h.Ops), func(op history.Op) bool { return op.Client != name }), h.FaultNS)
		}
	}
	slices.Sort(m.SuccessNS)
	return m
}

// connectionError is the result of lock.Kind if a connection broke or could not
// be made.
const connectionError = "redis-connection"

// add counts one client's errors after the crash. Finding the lock held counts as a
// success. ops must be sorted by the time their acquire returned.
func (m *failoverErrors) add(ops []history.Op, crash int64) {
	failed := func(op history.Op) bool { return op.Acquire.ReturnedNS > crash && !op.Answered() }
	down := crash
	if i := slices.IndexFunc(ops, failed); i >= 0 {
		down = ops[i].Acquire.ReturnedNS // until then, the primary may have answered while it was being killed
	}
	first := int64(0)
	recovered := func(op history.Op) bool { return op.Acquire.InvokedNS > down && op.Answered() }
	if i := slices.IndexFunc(ops, recovered); i >= 0 {
		first = ops[i].Acquire.ReturnedNS
		m.Recovered++
		m.SuccessNS = append(m.SuccessNS, first-crash)
	}
	for _, op := range ops {
		if !failed(op) {
			continue
		}
		m.Kinds[op.Acquire.Result]++
		switch {
		case first == 0 || op.Acquire.InvokedNS <= first:
			m.Failed++
		case op.Acquire.Result == connectionError:
			m.Later++
		default:
			m.LaterOther++
		}
	}
}

func (m failoverErrors) String() string {
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(m.Kinds)) {
		kinds = append(kinds, fmt.Sprintf("%d %s", m.Kinds[kind], kind))
	}
	if kinds == nil {
		kinds = []string{"none"}
	}
	later := fmt.Sprint(m.Later + m.LaterOther)
	if m.LaterOther > 0 {
		later += fmt.Sprintf(" (%d by a connection error)", m.Later)
	}
	return fmt.Sprintf("%d clients with %d connections in %d trials: %d acquires failed before the first success, "+
		"%s after the crash, and %s after it. Errors: %s.",
		m.Clients, m.Pool, m.Trials, m.Failed, medianAndRange(m.SuccessNS), later, strings.Join(kinds, ", "))
}

// judgeErrors reads "once" as once per connection, because each connection must
// find out that its primary is gone. More errors mean that clients tried the
// dead primary again and again. After the first success only connection errors
// count: a busy machine has timeouts without any failover.
func judgeErrors(m failoverErrors) Judgment {
	note := ""
	if m.LaterOther > 0 {
		note = fmt.Sprintf("; %d later acquires failed for other reasons, such as timeouts", m.LaterOther)
	}
	switch {
	case m.insufficient():
		return m.notRun()
	case m.Failed == 0:
		return notRun("no acquire failed: the crash was not noticed")
	case m.Recovered < m.Clients:
		return fails("%d of %d clients did not recover", m.Clients-m.Recovered, m.Clients)
	case m.Later > 0:
		return fails("%d connection errors occurred after the client's first success", m.Later)
	case m.Failed <= m.Pool:
		return holds("no connection failed more than once, on average, and none after the first success%s", note)
	}
	return limited("clients recover, but every request fails until Sentinel announces the new primary: "+
		"%.1f errors per connection%s",
		float64(m.Failed)/float64(m.Pool), note)
}

var watchdogSilent = Claim{
	ID:        "watchdog-silent",
	Statement: "After a failover the watchdog's renewal returns 0 and the holder is not notified.",
	Method: "Black-hole replication, then hold locks with a 3 s lease under two watchdogs: one stops silently, " +
		"like Redisson's, and one cancels the holder's context. Kill the primary.",
	Needs:      []Need{OneReplica, Sentinels},
	Estimate:   9 * time.Second,
	experiment: newExperiment(withStack(failoverSpec(false), loseRenewedLocks), judgeWatchdog),
}

// renewedLocks describes locks that were lost while a watchdog renewed them.
type renewedLocks struct {
	Silent watchdogResult `json:"silent"`
	Notify watchdogResult `json:"notify"`
	Absent int            `json:"absent_on_promoted"` // locks that the promoted node lacked
}

type watchdogResult struct {
	Locks          int     `json:"locks"`
	FailedRenewals int64   `json:"renewals_that_returned_0"`
	Notified       int     `json:"holders_notified"`
	NotifiedNS     []int64 `json:"notified_ns"` // for each holder, from the crash
}

// How many locks each watchdog has, and their TTL.
const (
	renewedLocksEach = 10
	renewedTTL       = 3 * time.Second
)

func loseRenewedLocks(ctx context.Context, r *runner, stack *env.Stack) (m renewedLocks, err error) {
	var clients [2]*client.Client
	var jobs [2][]*client.Job
	for i, label := range []string{"watchdog", "watchdog:notify=yes"} {
		clients[i], err = r.open(ctx, stack, label, workloads.Settings{TTL: renewedTTL, Workers: renewedLocksEach})
		if err != nil {
			return m, err
		}
		defer clients[i].Close()
	}
	crashNS, err := loseInFailover(ctx, r, stack, func() (err error) {
		for i := 0; i < len(clients) && err == nil; i++ {
			jobs[i], err = acquire(ctx, clients[i], int64(i)*renewedLocksEach, renewedLocksEach, history.Granted)
		}
		return err
	})
	if err != nil {
		return m, err
	}
	r.watch("waiting for renewals")
	// By then each watchdog has tried to renew its locks on the promoted node.
	if err := poll.Sleep(ctx, 2*renewedTTL); err != nil {
		return m, err
	}
	promoted := dial(stack, stack.Redis.Replicas[0])
	defer promoted.Close()
	present, err := promoted.Keys(ctx, client.KeyPattern(prefix)).Result()
	result := func(i int) watchdogResult {
		renewals, _ := clients[i].Renewals()
		w := watchdogResult{Locks: len(jobs[i]), FailedRenewals: renewals.Lost}
		for _, j := range jobs[i] {
			if j.Release(ctx); j.Op.NotifiedNS > 0 {
				w.Notified++
				w.NotifiedNS = append(w.NotifiedNS, j.Op.NotifiedNS-crashNS)
			}
		}
		slices.Sort(w.NotifiedNS)
		return w
	}
	return renewedLocks{result(0), result(1), 2*renewedLocksEach - len(present)}, err
}

func (m renewedLocks) String() string {
	text := fmt.Sprintf("The promoted node lacked %d of %d locks. Silent watchdog: %d renewals returned 0, "+
		"%d of %d holders were notified. Notifying watchdog: %d returned 0, %d of %d holders were notified",
		m.Absent, m.Silent.Locks+m.Notify.Locks, m.Silent.FailedRenewals, m.Silent.Notified, m.Silent.Locks,
		m.Notify.FailedRenewals, m.Notify.Notified, m.Notify.Locks)
	if m.Notify.Notified > 0 {
		text += ", " + medianAndRange(m.Notify.NotifiedNS) + " after the crash; the lease is " +
			units.Duration(int64(renewedTTL))
	}
	return text + "."
}

// judgeWatchdog requires that a renewal of every lock returned 0. The claim does
// not cover renewals that got no answer.
func judgeWatchdog(m renewedLocks) Judgment {
	switch {
	case m.Absent < m.Silent.Locks+m.Notify.Locks:
		return notRun("the promoted node had %d of the locks: they were not lost", m.Silent.Locks+m.Notify.Locks-m.Absent)
	case m.Silent.Notified > 0:
		return fails("%d of %d holders were notified", m.Silent.Notified, m.Silent.Locks)
	case m.Silent.FailedRenewals == 0:
		return notRun("no renewal reached the promoted node")
	case m.Silent.FailedRenewals < int64(m.Silent.Locks):
		return limited("renewals of %d of %d locks returned 0, the others got no reply; no holder was notified",
			m.Silent.FailedRenewals, m.Silent.Locks)
	case m.Notify.Notified < m.Notify.Locks:
		return limited("even the notifying watchdog reached only %d of %d holders", m.Notify.Notified, m.Notify.Locks)
	}
	return holds("the holder keeps working without its lock. This is the client's choice: " +
		"the notifying watchdog reached every holder")
}
