package review

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"path/filepath"
	"slices"

	"lockcost/bench/safety/history"
	"lockcost/results/assessment"
	"lockcost/results/safety"
)

// findIncident returns an order that the service's current design charged twice in the trials, or nil. It
// prefers one from a planned failover, since that can happen without anything going wrong.
func findIncident(dir string, f *safety.Failover, r *assessment.Review) (*assessment.Incident, error) {
	harm := r.Service.Harms()[0]
	for _, class := range append([]safety.FaultClass{safety.ClassPlannedFailover}, safety.FaultClasses...) {
		for _, s := range f.Scenarios {
			for _, trial := range s.Conclusive() {
				if s.Class != class || s.PathLabel() != r.Today.Path || trial.Events[harm] == 0 {
					continue
				}
				file := path.Join(matrixDir, trial.History)
				header, ops, err := history.Read(filepath.Join(dir, file))
				if errors.Is(err, fs.ErrNotExist) { // the history file may have been removed to save space
					continue
				}
				if err != nil {
					return nil, err
				}
				if incident := incidentOf(header, ops, trial, harm); incident != nil {
					incident.Class, incident.History = s.Class, file
					return incident, nil
				}
			}
		}
	}
	return nil, nil
}

// incidentOf returns the steps of the first order that two different clients paid.
func incidentOf(header history.Header, ops []history.Op, trial safety.Trial, harm safety.Event) *assessment.Incident {
	entries := header.Payments
	if harm == safety.RecordedTwice {
		entries = header.Charges
	}
	first := map[int64]history.Op{}
	for _, b := range ops {
		if entries[b.Order] < 2 || b.Pay == nil || b.Pay.Skipped {
			continue
		}
		a, seen := first[b.Order]
		if !seen {
			first[b.Order] = b
		}
		if !seen || a.Client == b.Client {
			continue
		}
		steps := slices.Concat(stepsOf("A", a), stepsOf("B", b),
			[]assessment.IncidentStep{{AtNS: header.FaultNS, Action: assessment.ActionFault}})
		if ns, ok := trial.Times[safety.FirstWrite]; ok {
			steps = append(steps, assessment.IncidentStep{AtNS: header.FaultNS + ns, Action: assessment.ActionPromotion})
		}
		slices.SortStableFunc(steps, func(a, b assessment.IncidentStep) int { return cmp.Compare(a.AtNS, b.AtNS) })
		start := steps[0].AtNS
		for i := range steps {
			steps[i].AtNS -= start
		}
		return &assessment.Incident{Order: b.Order, Steps: steps}
	}
	return nil
}

// stepsOf returns the steps of a job. The time of a payment is when its request was sent, and the time of any
// other step is when its reply arrived.
func stepsOf(client string, op history.Op) (steps []assessment.IncidentStep) {
	add := func(action assessment.Action, s *history.Step) {
		if s == nil {
			return
		}
		at := s.ReturnedNS
		if action == assessment.ActionPay {
			at = s.InvokedNS
		}
		steps = append(steps, assessment.IncidentStep{AtNS: at, Client: client, Action: action, Result: s.Result})
	}
	add(assessment.ActionAcquire, &op.Acquire)
	add(assessment.ActionRead, op.Read)
	add(assessment.ActionPay, op.Pay)
	add(assessment.ActionCharge, op.Charge)
	add(assessment.ActionRelease, op.Release)
	return steps
}
