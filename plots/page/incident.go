package page

import (
	"fmt"

	"lockcost/plots/text"
	"lockcost/results/assessment"
	"lockcost/results/safety"
)

// Columns of the timeline.
const (
	laneTime = iota
	laneA
	laneB
	laneRedis
	laneProvider
)

// incident tells how one order was charged twice, with a column for each party.
func (r review) incident() text.Section {
	in := r.Incident
	if in == nil {
		return text.Section{}
	}
	s := text.Section{
		Title: "An example of an order that was " + r.twice(),
		Lead: []string{fmt.Sprintf("This is order %d of a real trial, with a fault at the worst moment. This fault is "+
			"not necessarily the one that harms us most.", in.Order)},
		Rows: [][]string{{"time", "client A", "client B", "Redis", "payment provider"}},
	}
	done := map[assessment.Action]int{}
	for _, step := range in.Steps {
		row := make([]string, len(s.Rows[0]))
		row[laneTime] = fmt.Sprintf("%.3f s", float64(step.AtNS)/1e9)
		done[step.Action]++
		r.describe(row, step, done[step.Action] > 1, done[assessment.ActionRelease] > 0)
		s.Rows = append(s.Rows, row)
	}
	if r.Service.DatabaseOnly {
		for i := range s.Rows {
			s.Rows[i] = s.Rows[i][:laneProvider]
		}
	}
	return s
}

// describe fills in the row of a step. again is set if the other client has already done the same
// step. released is set once a client has released the lock.
func (r review) describe(row []string, step assessment.IncidentStep, again, released bool) {
	client := &row[laneA]
	if step.Client == "B" {
		client = &row[laneB]
	}
	switch class := r.Incident.Class; step.Action {
	case assessment.ActionFault:
		lane := laneA
		if class.Target() == safety.TargetLedger {
			lane = laneB
		} else if class.HitsLockService() {
			lane = laneRedis
		}
		row[lane] = text.Bold(class.Sentence())
	case assessment.ActionPromotion:
		row[laneRedis] = "a replica becomes the primary"
		if class == safety.ClassRestart {
			row[laneRedis] = "is back"
		}
	case assessment.ActionAcquire:
		*client, row[laneRedis] = "gets the lock", "grants the lock to "+step.Client
		if again {
			*client = "gets the lock for the same order"
		}
		if again && class.HitsLockService() && !released {
			row[laneRedis] = text.Bold("does not have A's lock, and grants it to B")
		}
	case assessment.ActionRead:
		*client = "reads the order: " + step.Result
	case assessment.ActionPay:
		*client, row[laneProvider] = "pays", "charges the customer"
		if again {
			row[laneProvider] = text.Bold("charges the customer again")
		}
		if r.Service.DatabaseOnly {
			*client = "does the work"
		}
	case assessment.ActionCharge:
		*client = "records the charge"
		if step.Result != "charged" {
			*client = "cannot record the charge: " + step.Result
		} else if again && r.Service.DatabaseOnly {
			*client = text.Bold("records the charge again")
		}
	case assessment.ActionRelease:
		*client = "releases the lock"
		if step.Result != "released" {
			*client = "cannot release the lock: " + step.Result
		}
	}
}
