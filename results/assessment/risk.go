package assessment

import (
	"cmp"
	"math"
	"slices"
	"time"

	"lockcost/results/safety"
)

// Cause is something that makes a service charge twice, or leaves a paid order unrecorded.
type Cause string

// The causes. The first five are events, and the others happen all the time.
const (
	CauseKill            Cause = "kill"  // all instances are killed at once
	CauseReset           Cause = "reset" // all connections to the provider are reset
	CausePlannedFailover Cause = "planned-failover"
	CauseCrash           Cause = "crash"           // of the Redis primary, with Application.ReplicationLagNS
	CauseLedgerFailover  Cause = "ledger-failover" // with Application.LedgerLagNS
	CauseShortLease      Cause = "short-lease"
	CauseReplyLost       Cause = "reply-lost"
)

// Continuous reports whether a cause happens all the time, and is therefore counted by the day.
func (c Cause) Continuous() bool { return c == CauseShortLease || c == CauseReplyLost }

// Day is the period of the continuous causes.
const Day = 24 * time.Hour

// Risk is how many orders one cause harms: in one event, or in a day. Counting them in trials would
// take thousands, since the orders that matter are rare. But an order is harmed exactly if it starts
// within a certain window, so the count is a sum of rates times windows.
type Risk struct {
	Cause Cause `json:"cause"`
	// PerYear is the number of events or days in a year; 0 if the user has not said how often it happens.
	// Lost replies then count as one in a million.
	PerYear float64 `json:"per_year,omitempty"`
	Unknown bool    `json:"unknown,omitempty"` // a trial that it depends on is inconclusive
	// Twice is about orders that are charged twice, or recorded twice if the effect is only in the
	// database. Unrecorded is about those that are paid, but still unrecorded after their last retry.
	Twice      Terms `json:"twice,omitempty"`
	Unrecorded Terms `json:"unrecorded,omitempty"`
}

// Orders returns the number of harmed orders.
func (r Risk) Orders() float64 { return r.Twice.Sum() + r.Unrecorded.Sum() }

// Terms is a sum of numbers of orders.
type Terms []Term

// Term is the orders of one kind that start within a window.
type Term struct {
	RatePerS float64 `json:"rate_per_s"`
	WindowNS int64   `json:"window_ns"`
}

// Sum returns the number of orders.
func (t Terms) Sum() (orders float64) {
	for _, term := range t {
		orders += term.RatePerS * time.Duration(term.WindowNS).Seconds()
	}
	return orders
}

func (t *Terms) add(rate float64, window time.Duration) {
	i := slices.IndexFunc(*t, func(term Term) bool { return term.WindowNS == int64(window) })
	switch {
	case window <= 0:
	case i < 0:
		*t = append(*t, Term{rate, int64(window)})
	default:
		(*t)[i].RatePerS += rate
	}
}

// FailoverTimes are the inputs of the formulas that depend on the lock client and the servers.
// They are means over the conclusive trials.
type FailoverTimes struct {
	Crashes       int   `json:"crashes"` // conclusive trials
	CrashOutageNS int64 `json:"crash_outage_ns"`
	// CrashOutageOpen means that a trial ended before locks were granted again.
	CrashOutageOpen bool `json:"crash_outage_open,omitempty"`

	PlannedFailovers int   `json:"planned_failovers"` // conclusive trials
	PlannedOutageNS  int64 `json:"planned_outage_ns"`
	OldPrimaryNS     int64 `json:"old_primary_ns"` // see safety.OldPrimary
	SplitNS          int64 `json:"split_ns"`       // see safety.Split

	Inconclusive int `json:"inconclusive,omitempty"` // trials of either kind that are in no mean
}

// FailoverTimesOf averages the trials of a crash and of a planned failover.
func FailoverTimesOf(scenarios []safety.Scenario) (t FailoverTimes) {
	for _, s := range scenarios {
		trials := s.Conclusive()
		t.Inconclusive += len(s.Runs) - len(trials)
		mean := func(timing safety.Timing) (ns int64) {
			for _, trial := range trials {
				ns += trial.Times[timing] / int64(len(trials))
			}
			return ns
		}
		if s.Class == safety.ClassCrash {
			t.Crashes, t.CrashOutageNS = len(trials), mean(safety.Outage)
			t.CrashOutageOpen = slices.ContainsFunc(trials, func(t safety.Trial) bool { return t.OutageOpen })
			continue
		}
		t.PlannedFailovers, t.PlannedOutageNS = len(trials), mean(safety.Outage)
		t.OldPrimaryNS, t.SplitNS = mean(safety.OldPrimary), mean(safety.Split)
	}
	return t
}

// orderKind is the orders that have the same payment time and the same requests.
type orderKind struct {
	rate    float64
	payment time.Duration   // with the round trips to the ledger
	repeats []time.Duration // when the later requests come, from the first, unless the order is finished by then
}

// ledgerRoundTrips are those of a job: the read, and a transaction with two statements. The estimate
// leaves out the one that a marker row, a claim, a fencing token or an intent adds.
const ledgerRoundTrips = 5

func orderKinds(t safety.Application) (kinds []orderKind) {
	ledger := ledgerRoundTrips * t.LedgerRTTNS
	var retries []time.Duration
	for n := range t.Retries {
		retries = append(retries, time.Duration(int64(n+1)*t.RetryDelayNS))
	}
	gap := time.Duration(t.DuplicateGapNS)
	duplicated := append([]time.Duration{gap}, retries...)
	if t.InProcessRetries { // during a payment, only a duplicate that was refused is retried
		retries = nil
		for i := range duplicated[1:] {
			duplicated[i+1] += gap
		}
	}
	for _, k := range []orderKind{
		{rate: t.RatePerS * (1 - t.SlowRatio), payment: time.Duration(t.HoldNS + ledger)},
		{rate: t.RatePerS * t.SlowRatio, payment: time.Duration(t.SlowHoldNS + ledger)},
	} {
		kinds = append(kinds,
			orderKind{k.rate * (1 - t.DuplicateRatio), k.payment, retries},
			orderKind{k.rate * t.DuplicateRatio, k.payment, duplicated})
	}
	return slices.DeleteFunc(kinds, func(k orderKind) bool { return k.rate == 0 })
}

// lastAttempt returns the last time, up to limit, at which a later request tries to get the lock.
// ok is false if none does before limit.
func (k orderKind) lastAttempt(wait, limit time.Duration) (last time.Duration, ok bool) {
	for _, at := range k.repeats {
		if at < limit {
			last, ok = max(last, min(at+wait, limit)), true
		}
	}
	return last, ok
}

const forever = time.Duration(math.MaxInt64)

// riskModel has the inputs of the formulas.
type riskModel struct {
	safety.Application
	design Design
	times  FailoverTimes
	wait   time.Duration // of a request for a held lock
	lease  time.Duration // 0 without a lock
}

// RisksOf applies the formulas to a design. Whether its safeguards survive a lost lock comes from
// its Safety.
func RisksOf(s safety.Application, d Design, times FailoverTimes) []Risk {
	m := riskModel{Application: s, design: d, times: times}
	if d.Locks {
		m.wait, m.lease = time.Duration(s.AcquireTimeoutNS), time.Duration(d.LeaseNS)
		if m.lease == 0 {
			m.lease = forever
		}
	}
	if s.DatabaseOnly { // an interrupted job is rolled back
		return []Risk{m.plannedFailover(), m.crash(), m.ledgerFailover(), m.shortLease()}
	}
	return []Risk{m.kill(), m.reset(), m.plannedFailover(), m.crash(), m.ledgerFailover(), m.shortLease(), m.lostReply()}
}

// RisksWithLongerRetries is like RisksOf for a service whose retries come from a durable queue, and outlast its slowest
// payment and the lease. A lock that never expires gets a lease that outlasts that payment.
func RisksWithLongerRetries(s safety.Application, d Design, times FailoverTimes) []Risk {
	slowest := s.LongestHold() + time.Duration(ledgerRoundTrips*s.LedgerRTTNS)
	d.LeaseNS = cmp.Or(d.LeaseNS, int64(slowest+time.Second))
	s.InProcessRetries, s.Retries = false, max(s.Retries, 1)
	s.RetryDelayNS = max(s.RetryDelayNS, (int64(slowest)+d.LeaseNS)/int64(s.Retries)+1)
	return RisksOf(s, d, times)
}

// kill interrupts every payment that is under way, and leaves its lock until the lease ends.
func (m riskModel) kill() Risk {
	r := Risk{Cause: CauseKill, PerYear: m.KillsPerYear, Unknown: m.keyUnproven(safety.ClassHolderDies)}
	for _, k := range orderKinds(m.Application) {
		if m.InProcessRetries { // they die with the instances
			r.Unrecorded.add(k.rate, k.payment)
			continue
		}
		expiry := m.lease
		if third := m.lease / 3; m.design.Renews && m.lease != forever && third > 0 {
			expiry += k.payment.Truncate(third) // it counts from the last renewal
		}
		m.interrupt(&r, k, max(expiry, m.claim()))
	}
	return r
}

// reset interrupts every payment that is under way, but its lock is released.
func (m riskModel) reset() Risk {
	r := Risk{Cause: CauseReset, PerYear: m.ResetsPerYear, Unknown: m.keyUnproven(safety.ClassReplyLost)}
	for _, k := range orderKinds(m.Application) {
		m.interrupt(&r, m.afterFailure(k, 0), m.claim())
	}
	return r
}

// keyUnproven reports whether the formulas rely on an idempotency key in a fault whose trials were inconclusive.
func (m riskModel) keyUnproven(class safety.FaultClass) bool {
	return m.design.ProviderKey && m.design.Safety.Cells[class].Inconclusive
}

// afterFailure adds the in-process retries of a request that fails at the given time of its payment.
func (m riskModel) afterFailure(k orderKind, at time.Duration) orderKind {
	if m.InProcessRetries && m.Retries > 0 {
		k.repeats = append(slices.Clip(k.repeats), at+time.Duration(int64(m.Retries)*m.RetryDelayNS))
	}
	return k
}

// claim returns how long the ledger keeps other requests out after a payment has failed.
func (m riskModel) claim() time.Duration {
	if m.design.Guard == "claim" {
		return time.Duration(m.TTLNS)
	}
	return 0
}

// interrupt adds the orders whose customers have paid, but whose jobs end without a record. No other
// request gets through until blocked has passed.
func (m riskModel) interrupt(r *Risk, k orderKind, blocked time.Duration) {
	last, retried := k.lastAttempt(m.wait, forever)
	switch {
	case !retried || blocked > 0 && last <= blocked: // the lease began after the first request
		r.Unrecorded.add(k.rate, k.payment)
	case !m.design.ProviderKey && m.InProcessRetries && m.Retries > 0:
		r.Twice.add(k.rate, k.payment)
	case !m.design.ProviderKey: // a payment that is interrupted after its last retry gets none
		r.Twice.add(k.rate, min(k.payment, last))
		r.Unrecorded.add(k.rate, k.payment-last)
	case max(slices.Max(k.repeats), blocked) < k.payment: // the provider still says that it is in progress
		r.Unrecorded.add(k.rate, k.payment)
	}
}

// lostReply interrupts a share of the payments at their end.
func (m riskModel) lostReply() Risk {
	r, share := Risk{Cause: CauseReplyLost, Unknown: m.keyUnproven(safety.ClassReplyLost)}, 1e-6
	if m.LostRepliesPerMillion > 0 {
		r.PerYear, share = 365, m.LostRepliesPerMillion/1e6
	}
	for _, k := range orderKinds(m.Application) {
		switch last, retried := m.afterFailure(k, k.payment).lastAttempt(m.wait, forever); {
		case !retried || last < max(k.payment, m.claim()):
			r.Unrecorded.add(k.rate*share, Day)
		case !m.design.ProviderKey:
			r.Twice.add(k.rate*share, Day)
		}
	}
	return r
}

// plannedFailover harms an order that is locked on the old primary, and requested again on the new one.
func (m riskModel) plannedFailover() Risk {
	r := Risk{Cause: CausePlannedFailover, PerYear: m.PlannedFailoversPerYear}
	if !m.harmedBy(&r, safety.ClassEviction) {
		return r
	}
	r.Unknown = m.times.PlannedFailovers == 0
	for _, k := range orderKinds(m.Application) {
		if last, ok := k.lastAttempt(m.wait, k.payment); ok {
			r.Twice.add(k.rate, min(time.Duration(m.times.OldPrimaryNS), max(last, time.Duration(m.times.SplitNS))))
		}
	}
	return r
}

// crash harms an order whose lock has not reached the replica, if it is requested again between the end
// of the outage and the end of its payment.
func (m riskModel) crash() Risk {
	r := Risk{Cause: CauseCrash, PerYear: m.CrashesPerYear}
	if !m.harmedBy(&r, safety.ClassEviction) {
		return r
	}
	cell := m.design.Safety.Cells[safety.ClassCrash]
	outage, lost := time.Duration(m.times.CrashOutageNS), time.Duration(m.ReplicationLagNS)
	switch {
	case m.design.Renews && outage > m.lease/3*2: // a lease that is renewed after each third ends meanwhile
		lost = forever
	case !cell.LostLock && !cell.Twice(): // the client waits for the replica
		r.Unknown = !cell.Tested
		return r
	}
	r.Unknown = m.times.Crashes == 0
	for _, k := range orderKinds(m.Application) {
		last, _ := k.lastAttempt(m.wait, k.payment)
		r.Twice.add(k.rate, min(lost, last-outage))
	}
	return r
}

// ledgerFailover loses the records that have not reached the replica, whatever the design. Their callers were told of
// a success, and so do not retry. It has no terms if the lag is unknown.
func (m riskModel) ledgerFailover() Risk {
	r := Risk{Cause: CauseLedgerFailover, PerYear: m.LedgerFailoversPerYear}
	r.Unrecorded.add(m.RatePerS, time.Duration(m.LedgerLagNS))
	return r
}

// shortLease harms every order that is requested again between the end of its lease and the end of its
// payment.
func (m riskModel) shortLease() Risk {
	r := Risk{Cause: CauseShortLease, PerYear: 365}
	if Outlasting(m.Application, m.design) == 0 || !m.harmedBy(&r, safety.ClassSlowHolder) {
		return r
	}
	for _, k := range orderKinds(m.Application) {
		if last, _ := k.lastAttempt(m.wait, k.payment); k.payment > m.lease && last >= m.lease {
			r.Twice.add(k.rate, Day)
		}
	}
	return r
}

// harmedBy reports whether a second holder does harm, as seen in a fault that certainly has one. If that is
// unknown, it marks the risk.
func (m riskModel) harmedBy(r *Risk, class safety.FaultClass) bool {
	cell := m.design.Safety.Cells[class]
	// The trial's claim is fresh, but that of a slow payment may have expired.
	expired := m.claim() > 0 && m.claim() < m.LongestHold() && !m.design.ProviderKey && !m.DatabaseOnly
	harmed := m.design.Locks && (cell.Has(m.Harms()[0]) || expired)
	r.Unknown = m.design.Locks && !harmed && !cell.Tested
	return harmed
}

// Outlasting returns how many payments a day take longer than a lease that is not renewed.
func Outlasting(t safety.Application, d Design) (payments float64) {
	for _, k := range orderKinds(t) {
		if d.Locks && !d.Renews && d.LeaseNS > 0 && int64(k.payment) > d.LeaseNS {
			payments += k.rate * Day.Seconds()
		}
	}
	return payments
}

// InFlight returns the mean number of payments that are under way.
func InFlight(t safety.Application) (payments float64) {
	for _, k := range orderKinds(t) {
		payments += k.rate * k.payment.Seconds()
	}
	return payments
}

// Overlapping returns how many requests a second come during the payment of their order. These are
// what a lock keeps out.
func Overlapping(t safety.Application) (perS float64) {
	for _, k := range orderKinds(t) {
		for _, at := range k.repeats {
			if at < k.payment {
				perS += k.rate
			}
		}
	}
	return perS
}

// Worst returns the events that harm the most orders, the worst first. Those within a factor of two of it
// are ties, since the formulas are no more exact than that.
func Worst(risks []Risk) []Risk {
	events := slices.DeleteFunc(slices.Clone(risks), func(r Risk) bool {
		return r.Cause.Continuous() || r.Unknown || r.Orders() == 0
	})
	slices.SortStableFunc(events, func(a, b Risk) int { return cmp.Compare(b.Orders(), a.Orders()) })
	if i := slices.IndexFunc(events, func(r Risk) bool { return 2*r.Orders() < events[0].Orders() }); i >= 0 {
		return events[:i]
	}
	return events
}
