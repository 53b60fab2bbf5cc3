package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/safety"
)

// Tally counts the results of one path in a drill. It is given one contest at a time, in which one client
// holds a lock and another requests it (see traffic.Contests). No two contests share an order, so Tally can
// check each one at once and need not keep its operations. The zero value is ready to use. It is not safe for
// concurrent use.
type Tally struct {
	Granted, Failed int64 // how many holders got their lock, and how many did not
	Lost            int64

	unverified   int64
	doubleGrants int64
	errors       map[string]int64
	minTTLNS     int64
	samples      []sample
	charged      []int64 // the order number of each acknowledged charge
}

// sample records when a holder requested, got and released its lock. It contains no pointers, so that the
// garbage collector does not slow the clients down in a long drill.
type sample struct {
	invokedNS, returnedNS, releasedNS int64
	shard                             int32
	granted, answered, lost           bool
}

// Add checks one finished contest (see traffic.Contests) and counts its outcome. shard is the index of the
// cluster shard that stores the lock, or 0 without a cluster.
func (t *Tally) Add(contest []history.Op, shard int) {
	holder := &contest[0]
	s := sample{
		invokedNS: holder.Acquire.InvokedNS, returnedNS: holder.Acquire.ReturnedNS,
		shard: int32(shard), granted: holder.Acquire.Result == history.Granted, answered: holder.Answered(),
	}
	if t.errors == nil {
		t.errors = map[string]int64{}
	}
	for kind, n := range history.Errors(contest) {
		t.errors[kind] += n
	}
	for _, op := range contest {
		if op.Charge != nil && op.Charge.Result == history.Charged {
			t.charged = append(t.charged, op.Order)
		}
	}
	if !s.granted {
		t.Failed++
		if holder.Answered() { // the key is new, so any answer but a grant is a failure
			t.errors[holder.Acquire.Result]++
		}
		t.samples = append(t.samples, s)
		return
	}
	t.Granted++
	t.minTTLNS = min(holder.TTLNS, cmp.Or(t.minTTLNS, holder.TTLNS))
	s.releasedNS = holder.Release.InvokedNS
	switch history.FateOf(contest) {
	case history.FateLost:
		s.lost = true
		t.Lost++
		t.doubleGrants += history.Overlaps(contest).DoubleGrants
	case history.FateUnknown:
		t.unverified++
	}
	t.samples = append(t.samples, s)
}

// LostCharges counts the acknowledged charges that the ledger lacks. charges has the number of charges
// in the ledger by order, and is modified.
func (t *Tally) LostCharges(charges map[int64]int64) (lost int64) {
	for _, order := range t.charged {
		charges[order]--
		if charges[order] < 0 {
			lost++
		}
	}
	return lost
}

// BaselineError returns an error if the contests so far lost locks or failed too often. It is called before the
// failover, which is not worth triggering in that case.
func (t *Tally) BaselineError() error {
	total := t.Granted + t.Failed
	failed := int64(0)
	for _, n := range t.errors {
		failed += n
	}
	switch {
	case t.Lost > 0:
		return fmt.Errorf("%d locks were lost without a failover", t.Lost)
	case total == 0 || float64(failed) > maxFailedRatio*float64(total):
		return fmt.Errorf("%d errors in %d finished jobs", failed, total)
	case float64(t.unverified) > maxFailedRatio*float64(total):
		return fmt.Errorf("%d of %d locks expired while they were held", t.unverified, total)
	}
	return nil
}

// DrillHeader returns the header of a path's history.
func DrillHeader(d *safety.Drill, path string) history.Header {
	return history.Header{
		Scenario: "drill", Path: path, StartedAt: d.StartedAt, TTLNS: d.Plan.TTLNS,
		FaultNS: d.TriggerNS, RecoveryNS: cmp.Or(d.RecoveredNS, d.EndNS), EndNS: d.EndNS,
	}
}

// Result returns the path's result. It lacks the counts that have to be read from the servers: orders that were
// charged or recorded twice, lost charges, and orphaned locks.
func (t *Tally) Result(d *safety.Drill, path string) safety.DrillPath {
	p := safety.DrillPath{
		Path: path, Requests: t.Granted + t.Failed, Granted: t.Granted, Unverified: t.unverified,
		Events: map[safety.Event]int64{safety.LostGrant: t.Lost, safety.DoubleGrant: t.doubleGrants},
		Errors: map[string]int64{}, History: safety.DrillHistoryName(path),
	}
	maps.Copy(p.Errors, t.errors)

	slices.SortFunc(t.samples, func(a, b sample) int { return cmp.Compare(a.shard, b.shard) })
	ops := make([]history.Op, len(t.samples))
	byShard := map[int][]history.Op{}
	for i, s := range t.samples {
		ops[i].Acquire = history.Step{InvokedNS: s.invokedNS, ReturnedNS: s.returnedNS}
		if s.granted {
			ops[i].Acquire.Result = history.Granted
		}
		byShard[int(s.shard)] = ops[i-len(byShard[int(s.shard)]) : i+1]
		if s.lost || slices.ContainsFunc(d.Changes, s.heldAt) {
			p.AtRisk++
			p.OrphansExpired = p.OrphansExpired || s.invokedNS+t.minTTLNS < d.EndNS
		}
	}
	// Also measure the outage of each shard that failed over by itself, because the grants of the healthy
	// shards would mask it.
	p.OutageNS, p.OutageOpen, _ = history.LongestOutage(ops, d.TriggerNS, d.EndNS)
	for _, c := range d.Changes {
		if ns, open, _ := history.LongestOutage(byShard[c.Shard], d.TriggerNS, d.EndNS); ns > p.OutageNS {
			p.OutageNS, p.OutageOpen = ns, open
		}
	}
	if len(d.Changes) > 0 {
		p.ClientOutageNS = new(t.clientOutage(d, p.OutageNS))
	}
	h := history.History{Header: DrillHeader(d, path), Ops: ops}
	p.Phases = t.phases(h.Header)
	p.Timeline = h.AddTo(nil, time.Duration(d.BucketNS))
	for _, s := range t.samples {
		if s.lost && d.TriggerNS >= 0 && s.returnedNS < d.EndNS {
			p.Timeline[(s.returnedNS-d.TriggerNS-p.Timeline[0].AtNS)/d.BucketNS].Lost++
		}
	}
	// A partial bucket at either end would look like a drop in throughput.
	p.Timeline = slices.DeleteFunc(p.Timeline, func(b safety.Bucket) bool {
		return d.TriggerNS+b.AtNS < d.BucketNS || d.TriggerNS+b.AtNS+d.BucketNS > d.EndNS
	})
	return p
}

// clientOutage returns for how long the clients had no answer from a new primary that was seen during their longest
// outage. A refusal is an answer, such as that of WAIT if no replica is left.
func (t *Tally) clientOutage(d *safety.Drill, outageNS int64) (ns int64) {
	for _, c := range d.Changes {
		lastGrant, nextGrant, nextAnswer := int64(0), d.EndNS, d.EndNS
		for _, s := range t.samples {
			switch {
			case int(s.shard) != c.Shard:
			case s.granted && s.returnedNS <= c.SeenNS:
				lastGrant = max(lastGrant, s.returnedNS)
			case s.answered && s.returnedNS > c.SeenNS:
				if nextAnswer = min(nextAnswer, s.returnedNS); s.granted {
					nextGrant = min(nextGrant, s.returnedNS)
				}
			}
		}
		if nextGrant-lastGrant >= outageNS {
			ns = max(ns, nextAnswer-c.SeenNS)
		}
	}
	return min(ns, outageNS)
}

// phases returns the latency of the grants that were requested before the fault, and of those requested after
// the recovery. The latencies do not suffer from coordinated omission, because a request that cannot start in
// time is dropped and counted separately.
func (t *Tally) phases(h history.Header) map[safety.Phase]results.Span {
	before, after := hlog.NewHistogram(), hlog.NewHistogram()
	for _, s := range t.samples {
		switch {
		case !s.granted:
		case h.FaultNS < 0 || s.invokedNS < h.FaultNS:
			before.Record(s.returnedNS - s.invokedNS)
		case s.invokedNS >= h.RecoveryNS:
			after.Record(s.returnedNS - s.invokedNS)
		}
	}
	return map[safety.Phase]results.Span{safety.Before: before.Span(), safety.After: after.Span()}
}

// heldAt reports whether the lock was held on the shard of c at the time when its old primary was last seen.
func (s sample) heldAt(c results.PrimaryChange) bool {
	return s.granted && int(s.shard) == c.Shard && s.returnedNS <= c.LastSeenNS && c.LastSeenNS < s.releasedNS
}

// DrillInconclusive returns the reasons why a drill without anomalies would prove nothing.
func DrillInconclusive(d *safety.Drill) []string {
	reasons := []string{}
	if d.Interrupted {
		reasons = append(reasons, "the drill was interrupted")
	}
	switch {
	case d.TriggerNS < 0:
		return append(reasons, "the drill ended with its baseline")
	case d.Rejected != "":
		reasons = append(reasons, "the primary could not be observed after it rejected the credentials")
	case !d.Observable:
		reasons = append(reasons, "the endpoint does not report its run_id, which would show a failover")
	case len(d.Changes) == 0:
		reasons = append(reasons, "no failover was observed (no other Redis process became the primary)")
	case !d.FailedOver():
		reasons = append(reasons, "the primary restarted, but no replica was promoted")
	case d.RecoveredNS == 0 && !d.Interrupted:
		reasons = append(reasons, "the service did not become healthy before the timeout ("+d.Disturbance+")")
	}
	var idle []string
	var unverified int64
	for _, p := range d.Paths {
		unverified += p.Unverified
		if p.Unseen {
			reasons = append(reasons, "the locks of "+p.Path+" were not found in this Redis")
		}
		if p.AtRisk == 0 && d.FailedOver() {
			idle = append(idle, p.Path)
		}
	}
	if idle != nil {
		reasons = append(reasons, strings.Join(idle, ", ")+" held no lock on the primary when it changed")
	}
	if unverified > 0 {
		reasons = append(reasons, fmt.Sprintf(
			"%d locks could not be verified before they expired or the drill ended", unverified))
	}
	return reasons
}
