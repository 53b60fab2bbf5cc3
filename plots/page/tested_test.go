package page

import (
	"strings"
	"testing"

	"lockcost/results/assessment"
	"lockcost/results/safety"
)

func TestSave_CountsOnlyConclusiveTrials(t *testing.T) {
	open := safety.Cell{Inconclusive: true}
	const missing = `the fault "lock evicted" has no conclusive trial`
	for name, c := range map[string]struct {
		change         func(*assessment.Review)
		want, unwanted []string
	}{
		"of a remedy": {
			func(r *assessment.Review) { r.Remedies[1].Safety.Cells[safety.ClassEviction] = open },
			[]string{missing + " for a row in the tables of remedies.", "in the 10 kinds of fault tested"}, nil,
		},
		"of today's design": {
			func(r *assessment.Review) { r.Today.Safety.Cells[safety.ClassEviction] = open },
			[]string{missing + " as we run today.", "evicts locks | inconclusive | no harm |"}, nil,
		},
		"of the change": {
			func(r *assessment.Review) { r.Changed.Safety.Cells[safety.ClassEviction] = open },
			[]string{missing + " after the change."}, []string{"kinds of fault tested"},
		},
		"a fault that does not apply to the change": {
			func(r *assessment.Review) {
				r.Changed.Safety.Cells[safety.ClassEviction] = safety.Cell{NotApplicable: "it takes no lock"}
			},
			[]string{"in the 9 kinds of fault tested"}, nil,
		},
		"a fault that does not apply to the service": {
			func(r *assessment.Review) {
				r.Service.DatabaseOnly, r.Changed.Safety.Cells[safety.ClassReplyLost] = true, open
			},
			[]string{"in the 9 kinds of fault tested"}, []string{"no conclusive trial"},
		},
		"a remedy that lacks a trial": {
			func(r *assessment.Review) {
				for _, remedy := range r.Remedies {
					remedy.Safety.Cells[safety.ClassEviction] = safety.Cell{}
				}
			},
			[]string{missing, "made in the job | inconclusive |"}, []string{"made in the job | no |"},
		},
		"an estimate that relies on the trial": {
			func(r *assessment.Review) { r.Changed.Safety.Cells[safety.ClassReplyLost] = open },
			[]string{"is lost | 86 charged twice a day | inconclusive |"}, nil,
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := markdownOf(t, changed(t, c.change))
			for _, want := range c.want {
				if !strings.Contains(got, want) {
					t.Errorf("got\n%s\nwant it to contain %q", got, want)
				}
			}
			for _, unwanted := range c.unwanted {
				if strings.Contains(got, unwanted) {
					t.Errorf("got\n%s\nwant it without %q", got, unwanted)
				}
			}
		})
	}
}
