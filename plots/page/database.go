package page

import (
	"fmt"
	"slices"

	"lockcost/plots/text"
	"lockcost/results/assessment"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// databaseFailover says what prevents the harm of a failover of the database, and what that costs. It returns nil if
// the review has neither tried nor priced a synchronous replica.
func (r review) databaseFailover() []text.Section {
	cell := r.Safest().SyncReplica
	if cell == nil && r.LedgerReplica == nil {
		return nil
	}
	condition := "it waits AFTER_SYNC and its timeout is raised from 10 s to the maximum"
	if r.database() == "PostgreSQL" {
		condition = "no client cancels a waiting commit, as pgx does at a timeout, and the primary does not restart meanwhile"
	}
	remedy := "A synchronous replica prevents the harm, but only if " + condition + "."
	switch {
	case cell == nil:
		remedy = "A synchronous replica is the likely remedy, but it was not tried with this design."
	case !cell.Tested:
		remedy = "A synchronous replica is the likely remedy, but its trial was inconclusive."
	case slices.ContainsFunc(append(r.Service.Harms(), safety.PaidNotRecorded, safety.Stuck), cell.Has):
		remedy = "A synchronous replica did not prevent all harm in its trial."
	}
	price := "It adds a round trip to that replica to each commit, which was not measured"
	if p := r.LedgerReplica; p != nil {
		price = fmt.Sprintf("At a distance of %s, it adds %s ms to each commit at P50 on the test machine's disk",
			setting(p.RTTNS), units.Millis(p.AddedNS(), 2))
	}
	return []text.Section{{
		Title: "What about a failover of the database?",
		Lead:  []string{remedy + " " + price + ", and no commit succeeds while no replica answers."},
	}}
}

// lacksLag reports whether a risk has no number because the user has not given the lag of the database's replica.
func (r review) lacksLag(risk assessment.Risk) bool {
	return risk.Cause == assessment.CauseLedgerFailover && r.Service.LedgerLagNS == 0
}
