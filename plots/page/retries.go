package page

import (
	"fmt"
	"time"

	"lockcost/plots/text"
	"lockcost/results/assessment"
)

// lastRequest returns how long after an order's first request its last retry stops trying to get the lock.
func (r review) lastRequest() time.Duration {
	s := r.Service
	return time.Duration(int64(s.Retries)*s.RetryDelayNS + s.AcquireTimeoutNS)
}

// leftByKill returns how many orders are left unfinished if all instances are killed, even with the safest design.
func (r review) leftByKill() float64 {
	best := r.Safest()
	lease := time.Duration(best.LeaseNS)
	switch {
	case r.Fails(best), r.Service.NoProviderKeys:
		return 0
	case r.Service.DatabaseOnly && (r.lastRequest() <= lease || lease == 0 || r.Service.InProcessRetries):
		return assessment.InFlight(r.Service)
	}
	return risk(best, assessment.CauseKill).Unrecorded.Sum()
}

// retryAdvice says in the imperative how to finish an order whose holder has died, or returns "" if the retries do. The
// detail, if any, explains its number.
func (r review) retryAdvice() (advice, detail string) {
	if r.leftByKill() == 0 {
		return "", ""
	}
	s, best, work := r.Service, r.Safest(), r.sweep().WorkName()
	retry, slowest, flag := "retry unfinished orders", s.HoldNS, "hold"
	if s.Retries == 0 || s.InProcessRetries {
		retry += " from a durable queue"
	}
	if s.SlowRatio > 0 {
		slowest, flag = s.SlowHoldNS, "slow-hold"
	}
	switch {
	case best.LeaseNS == 0:
		return "give the lock a TTL that outlasts the slowest " + work + ", and " + retry + " for longer than that", ""
	case !best.Renews && slowest < best.LeaseNS:
		return retry + " for longer than the TTL of " + setting(best.LeaseNS), ""
	}
	return retry + " for longer than " + r.assumed(setting(slowest+best.LeaseNS), flag),
		"(the slowest " + work + " plus the TTL)"
}

// outlastLock returns retryAdvice with its reason.
func (r review) outlastLock() string {
	advice, detail := r.retryAdvice()
	advice, best := text.JoinNonEmpty(" ", advice, detail), r.Safest()
	reason := "Our retries end after " + r.assumed(setting(int64(r.lastRequest())), "retries")
	switch {
	case advice == "":
		return ""
	case r.Service.Retries == 0:
		reason = "Today we do not retry"
	case r.Service.InProcessRetries:
		reason = "Our retries die with their instance"
	case best.LeaseNS == 0:
		reason = "Today the lock of a dead instance stays forever"
	case int64(r.lastRequest()) <= best.LeaseNS && r.lockIsOptional() && best.Guard != "claim":
		advice += ", or do without the lock"
	}
	orders := "paid orders unrecorded"
	if r.Service.DatabaseOnly {
		orders = "orders unfinished"
	}
	return fmt.Sprintf("Also %s. %s, so killing all instances would leave an estimated %s %s.",
		advice, reason, amount(r.leftByKill()), orders)
}

// afterChange returns a design with the risks that remain once the whole recommendation is followed. They differ from
// its own only for the changed design, if that also needs longer retries.
func (r review) afterChange(d *assessment.Design) *assessment.Design {
	if d != r.Changed || r.leftByKill() == 0 {
		return d
	}
	changed := *d
	changed.Risks = assessment.RisksWithLongerRetries(r.Service, changed, r.Times)
	return &changed
}
