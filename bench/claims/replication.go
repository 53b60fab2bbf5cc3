package claims

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench/internal/history"
	"lockcost/bench/internal/replicationwindow"
	"lockcost/results"
	"lockcost/results/units"
)

var replicationWindow = Claim{
	ID:        "replication-window",
	Statement: "The window in which a granted lock is not yet on a replica is about 50 ms, hundreds with jitter.",
	Method: "Time the gap from the SET NX reply to the replica's keyspace notification, at RTTs of 0 to 100 ms, " +
		"with and without jitter. Also kill the primary at 500 grants/s and count lost grants.",
	Needs:      []Need{OneReplica, Sentinels, Ledger, Quiet},
	Estimate:   75 * time.Second,
	experiment: newExperiment(measureWindows, judgeWindows),
}

type replicationWindows struct {
	Windows []window `json:"windows"`
	Crashes []crash  `json:"crashes"`
}

type window struct {
	RatePerS     float64 `json:"rate_per_s"`
	ReplicaRTTNS int64   `json:"replica_rtt_ns"`
	JitterNS     int64   `json:"jitter_ns"`
	Count        int64   `json:"count"`
	Unseen       int64   `json:"unseen"`
	P50NS        int64   `json:"p50_ns"` // 0 if there were too few samples
	P99NS        int64   `json:"p99_ns"`
	MaxNS        int64   `json:"max_ns"`
}

// crash counts the crashes that lost grants at one replica RTT.
type crash struct {
	trialCount
	ReplicaRTTNS int64 `json:"replica_rtt_ns"`
	Lost         int   `json:"trials_with_lost_grants"`
}

func measureWindows(ctx context.Context, r *runner) (m replicationWindows, err error) {
	const shortRTT, longRTT = 10 * time.Millisecond, 100 * time.Millisecond
	for _, p := range []replicationwindow.Plan{
		{Rate: 150}, {Rate: 1000}, {Rate: 1000, ReplicaRTT: time.Millisecond}, {Rate: 1000, ReplicaRTT: shortRTT},
		{Rate: 1000, ReplicaRTT: shortRTT, Jitter: 9 * shortRTT / 10},
		{Rate: 1000, ReplicaRTT: longRTT, Jitter: 9 * longRTT / 10},
	} {
		p.Duration = 3 * time.Second
		p.TTL = 30 * time.Second
		p.OpTimeout = time.Second
		r.watch(fmt.Sprintf("%v grants/s, replica RTT %v", p.Rate, p.ReplicaRTT))
		w, err := replicationwindow.Measure(ctx, p, r.provider)
		if err != nil {
			return m, err
		}
		m.Windows = append(m.Windows, window{
			RatePerS: p.Rate, ReplicaRTTNS: int64(p.ReplicaRTT), JitterNS: int64(p.Jitter), Count: w.Visible.Count,
			Unseen: w.Unseen,
			P50NS:  percentileNS(w.Visible, results.P50), P99NS: percentileNS(w.Visible, results.P99), MaxNS: w.Visible.MaxNS,
		})
	}
	// Two clients ask for each lock.
	m.Crashes, err = withFaults(faultPlan{
		scenarios: "crash-steady", paths: "setnx", trials: 4, rate: 1000, replicaRTTs: []time.Duration{0, shortRTT},
	}, func(found []scenario) (all []crash) {
		for _, s := range found {
			all = append(all, crash{s.count(), s.ReplicaRTTNS, s.trialsWith(results.LostGrant)})
		}
		return all
	})(ctx, r)
	return m, err
}

func percentileNS(s results.Span, p results.Percentile) int64 {
	ns, _ := s.At(p)
	return ns
}

func (m replicationWindows) String() string {
	var parts []string
	for _, w := range m.Windows {
		text := fmt.Sprintf("%s/s %s", units.Rate(w.RatePerS), atRTT(w.ReplicaRTTNS))
		if w.JitterNS > 0 {
			text += fmt.Sprintf(" with jitter of %s", units.Duration(w.JitterNS))
		}
		if w.P99NS == 0 {
			parts = append(parts, text+": too few samples for P99")
			continue
		}
		parts = append(parts, fmt.Sprintf("%s: %s at P50, %s at P99, at most %s", text,
			units.Duration(w.P50NS), units.Duration(w.P99NS), units.Duration(w.MaxNS)))
	}
	for _, c := range m.Crashes {
		parts = append(parts, fmt.Sprintf("a crash %s lost grants %s", atRTT(c.ReplicaRTTNS), c.inTrials(c.Lost)))
	}
	return strings.Join(parts, "; ") + "."
}

// judgeWindows accepts a P99 within a factor of two as "about 50 ms".
func judgeWindows(m replicationWindows) Judgment {
	const low, high, minWindows = 25 * time.Millisecond, 100 * time.Millisecond, 3
	known, about, above, longest := 0, 0, 0, int64(0)
	for _, w := range m.Windows {
		if w.P99NS == 0 {
			continue
		}
		known++
		longest = max(longest, w.P99NS)
		switch d := time.Duration(w.P99NS); {
		case d > high:
			above++
		case d >= low:
			about++
		}
	}
	switch {
	case known < minWindows:
		return notRun("only %d of %d windows have enough samples for P99, need %d", known, len(m.Windows), minWindows)
	case about == known:
		return holds("from %v to %v at P99 under every condition", low, high)
	case about > 0:
		return limited("from %v to %v at P99 under %d of %d conditions: "+
			"the window is the one-way delay to the replica, including jitter", low, high, about, known)
	case above > 0:
		return fails("longer than %v at P99", high)
	}
	return fails("at most %s at P99: the one-way delay to the replica", units.Duration(longest))
}

var waitCrash = Claim{
	ID:        "wait-crash",
	Statement: "If the primary dies before WAIT returns, the lock is not granted.",
	Method: "Delay the replica's acknowledgments and kill the primary while WAITs are in flight. A down-after of 3 s " +
		"outlasts the client's rollback. Count grants and orphaned locks.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 14 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "crash-during-wait", paths: "setnx-wait", trials: 5, downAfter: []time.Duration{3 * time.Second},
	}, countWaiting), judgeCrashedWaits),
}

// crashedWaits describes the acquires that were in WAIT at the crash.
type crashedWaits struct {
	trialCount
	Waiting       int   `json:"waiting"`                    // acquires in progress at the crash
	Granted       int   `json:"granted"`                    // of these
	Orphaned      int64 `json:"orphaned_and_never_granted"` // locks on the promoted server that nobody was granted
	MaxOrphanedNS int64 `json:"orphaned_for_ns"`            // longest remaining TTL of an orphaned lock
}

func countWaiting(found []scenario) crashedWaits {
	s := found[0]
	m := crashedWaits{trialCount: s.count(), Orphaned: sum(s.metrics("orphaned_and_never_granted"))}
	m.MaxOrphanedNS = slices.Max(append(s.Durations(results.OrphanedFor), 0))
	for _, h := range s.histories {
		waiting := slices.DeleteFunc(h.Ops, func(op history.Op) bool {
			return op.Acquire.InvokedNS >= h.FaultNS || op.Acquire.ReturnedNS <= h.FaultNS
		})
		m.Waiting += len(waiting)
		m.Granted += int(history.CountOutcomes(waiting).Granted)
	}
	return m
}

func (m crashedWaits) String() string {
	return fmt.Sprintf("Of %d acquires in flight at the crash, in %d trials, %d were granted. %d locks were orphaned on "+
		"the promoted server, for up to %s.",
		m.Waiting, m.Trials, m.Granted, m.Orphaned, units.Duration(m.MaxOrphanedNS))
}

// judgeCrashedWaits rejects the claim on a single grant. Orphaned locks limit it, because
// they block other clients.
func judgeCrashedWaits(m crashedWaits) Judgment {
	const minWaiting = 10
	switch {
	case m.insufficient():
		return m.notRun()
	case m.Waiting < minWaiting:
		return notRun("only %d acquires were in flight at a crash, need %d", m.Waiting, minWaiting)
	case m.Granted > 0:
		return fails("%d of %d were granted", m.Granted, m.Waiting)
	case m.Orphaned > 0:
		return limited("none was granted, but the promoted replica had their keys: %d orphaned locks remain until their "+
			"TTL expires", m.Orphaned)
	}
	return holds("none was granted, and none was orphaned")
}

var waitResidual = Claim{
	ID:        "wait-residual",
	Statement: "An acknowledged lock can still be lost, as the replica that acknowledged need not be the one promoted.",
	Method: "Black-hole one of two replicas. Kill the other, which acknowledged the locks, " +
		"together with the primary, so that the stale replica is promoted.",
	Needs:    []Need{TwoReplicas, Sentinels, Ledger},
	Estimate: 9 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{scenarios: "wait-residual", paths: "setnx-wait", trials: 6}, countLost),
		judgeResidual),
}

// judgeResidual needs only one trial with a loss, because the claim says that
// it can happen.
func judgeResidual(m lostLocks) Judgment {
	switch {
	case m.insufficient():
		return m.notRun()
	case m.LossTrials == 0:
		return fails("no acknowledged lock was lost; %s", m.upperBound())
	case m.DoubleGrantTrials == 0:
		return limited("acknowledged locks were lost, but there was no double grant")
	}
	return holds("if the acknowledging replica fails together with the primary")
}

var waitAfterFailover = Claim{
	ID:        "wait-after-failover",
	Statement: "With one replica, WAIT still protects locks after a failover.",
	Method: "Kill the primary, with one replica and with two. With one, restart it so that it rejoins as a replica. " +
		"Time the first grant from the promoted node's first write.",
	Needs:    []Need{TwoReplicas, Sentinels, Ledger},
	Estimate: 20 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "crash-unreplicated,crash-unreplicated:two-replicas", paths: "setnx-wait", trials: 4,
	}, countAfterFailover), judgeAfterFailover),
}

// afterFailover describes WAIT on a promoted node.
type afterFailover struct {
	One promotedWait `json:"one_replica"`
	Two promotedWait `json:"two_replicas"`
}

type promotedWait struct {
	trialCount
	// from the first write on the promoted node, in trials that had a grant
	FirstGrantNS      []int64 `json:"first_grant_ns"`
	RejoinedNS        []int64 `json:"rejoined_ns"` // from the old primary's restart until it was a replica
	DoubleGrantTrials int     `json:"trials_with_double_grants"`
}

func countAfterFailover(found []scenario) afterFailover {
	firstGrant := func(t results.Trial) (int64, bool) {
		grant, granted := t.Times[results.FirstGrant]
		write, written := t.Times[results.FirstWrite]
		return max(0, grant-write), granted && written
	}
	of := func(s scenario) promotedWait {
		return promotedWait{s.count(), s.values(firstGrant), s.metrics("old_primary_rejoin_ns"),
			s.trialsWith(results.DoubleGrant)}
	}
	return afterFailover{of(found[0]), of(found[1])}
}

func (m afterFailover) String() string {
	return fmt.Sprintf("With one replica the first grant came %s after the promoted node's first write (the old primary "+
		"rejoined %s after its restart); with two %s after it. Locks granted twice: %s, and %s.",
		medianAndRange(m.One.FirstGrantNS), medianAndRange(m.One.RejoinedNS), medianAndRange(m.Two.FirstGrantNS),
		m.One.inTrials(m.One.DoubleGrantTrials), m.Two.inTrials(m.Two.DoubleGrantTrials))
}

// judgeAfterFailover reads "protecting" as: locks are granted again, and none
// twice. With two replicas that takes about a second after the first write,
// until Sentinel has notified the clients. So three seconds is the limit.
func judgeAfterFailover(m afterFailover) Judgment {
	const maxRecovery = 3 * time.Second
	grants := m.One.FirstGrantNS
	switch {
	case m.One.insufficient():
		return m.One.notRun()
	case m.One.DoubleGrantTrials > 0:
		return fails("a lock was granted twice %s", m.One.inTrials(m.One.DoubleGrantTrials))
	case len(grants) == m.One.Trials && time.Duration(median(grants)) <= maxRecovery:
		return holds("locks were granted again %s after the first write, and none twice", units.Duration(median(grants)))
	}
	reason := "safe but unavailable: nothing is granted until the promoted node has a replica"
	if two := m.Two.FirstGrantNS; len(two) > 0 && time.Duration(median(two)) <= maxRecovery {
		reason += "; with two replicas it has one at once"
	}
	return limited("%s", reason)
}
