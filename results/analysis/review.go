package analysis

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

// ReviewSchema is the schema of review.json.
const ReviewSchema = "lockcost/review/v1"

// Review is the content of review.json: all that the page of a review shows. It is computed
// from the runs, trials and the sweep in the directories beside it.
type Review struct {
	Schema      string              `json:"schema"`
	StartedAt   time.Time           `json:"started_at"`
	EndedAt     time.Time           `json:"ended_at"`
	Interrupted bool                `json:"interrupted"`
	Arguments   []string            `json:"arguments,omitempty"`
	Environment results.Environment `json:"environment"`
	Service     results.Service     `json:"service"`

	Candidates  []Candidate `json:"candidates"`  // today's path first
	Recommended string      `json:"recommended"` // the path of a candidate; "" if none qualifies
	// The rates that were measured, which are lower than the service's if the machine is too small.
	CostRatePerS  float64 `json:"cost_rate_per_s"`
	TrialRatePerS float64 `json:"trial_rate_per_s"`

	Headroom *results.Limit  `json:"headroom,omitempty"` // of a candidate, on this machine
	HotKey   *results.HotKey `json:"hot_key,omitempty"`  // today, if the service has hot keys
	Incident *Incident       `json:"incident,omitempty"`
	// Yearly is the result of the function Yearly for today's path.
	Yearly    Range             `json:"twice_per_year"`
	Anomalies []results.Anomaly `json:"anomalies,omitempty"` // in the runs without faults
	Drill     *results.Drill    `json:"drill,omitempty"`
}

// Compared returns today's path, and then the recommended one if that differs.
func (r *Review) Compared() []*Candidate {
	var all []*Candidate
	for i := range r.Candidates {
		if i == 0 || r.Candidates[i].Path == r.Recommended {
			all = append(all, &r.Candidates[i])
		}
	}
	return all
}

// Problem returns why an answer of a finished review is missing or inconclusive, or "".
func (r *Review) Problem() string {
	for _, c := range r.Compared() {
		if untested := c.Safety.Untested(); untested != nil {
			return fmt.Sprintf("%s has no conclusive trial of the fault %q", c.Path, untested[0].Title())
		}
		for _, risk := range c.Risks {
			if risk.Harmful > 0 && c.Path == r.Recommended {
				return fmt.Sprintf("%s passed every fault, but did harm under your traffic", c.Path)
			}
			if risk.Trials == 0 {
				return fmt.Sprintf("%s has no conclusive trial of your traffic in the event %q", c.Path, risk.Class.Title())
			}
		}
		for _, span := range results.Metrics {
			if problem := c.Latency[span].Problem; problem != "" {
				return fmt.Sprintf("the %s of %s: %s", span, c.Path, problem)
			}
		}
	}
	if r.Recommended == "" {
		return "no candidate passed every fault"
	}
	return ""
}

// Candidate is today's path, or one that could replace it.
type Candidate struct {
	Path        string `json:"path"`
	Guard       string `json:"guard"`
	ProviderKey bool   `json:"provider_key"`
	Waits       bool   `json:"waits"`  // for a replica
	Renews      bool   `json:"renews"` // its lease

	Work    results.Work                `json:"work_per_job"`
	Latency map[results.SpanName]Metric `json:"latency"`
	Safety  Safety                      `json:"safety"`
	// Risks has an entry for each kind of event, but only for the candidates in Compared.
	Risks []Risk `json:"risks,omitempty"`
}

// Metric is the latency of the acquire or of the job.
type Metric struct {
	Percentiles map[results.Percentile]results.Latency `json:"percentiles"`
	Cost        map[results.Percentile]results.Cost    `json:"cost,omitempty"`    // against today
	Problem     string                                 `json:"problem,omitempty"` // why it is inconclusive
	// CurveNS has the latency at P0, and then in steps of 1/CurveSteps of a nine.
	CurveNS []int64 `json:"curve_ns"`
}

// CurveSteps is the number of points of a curve from P0 to P90, from P90 to P99, and so on.
const CurveSteps = 10

// SetCost copies the latency and the work of a summarized path.
func (c *Candidate) SetCost(p results.Path) {
	c.Work, c.Latency = WorkOf(p), map[results.SpanName]Metric{}
	for _, span := range results.Metrics {
		m := Metric{Percentiles: p.Summary[span], Cost: p.Cost[span], Problem: Problem(p, span)}
		h, _, _ := hlog.MergeRuns(p.Usable(), span) // summarizing has checked the histograms
		for step := 0.0; h.Count() > 0; step++ {
			q := 1 - math.Pow(10, -step/CurveSteps)
			if math.Pow(q, float64(h.Count())) > results.TailProbability { // too few samples: see MinSamples
				break
			}
			m.CurveNS = append(m.CurveNS, h.Quantile(q))
		}
		c.Latency[span] = m
	}
}

// RoundTrips returns the round trips of a job. Those inside a lock library are unknown, but the
// same for all candidates.
func (c Candidate) RoundTrips() int {
	return count(c.Work.RedisRoundTrips) + count(c.Work.ReplicaRoundTrips) + count(c.Work.LedgerRoundTrips)
}

// Commits returns the commits of a job.
func (c Candidate) Commits() int { return count(c.Work.Commits) }

func count(mean *float64) int { return int(math.Round(*cmp.Or(mean, new(float64)))) }

// Recommend returns the candidate with the fewest round trips and commits among those that
// prevent the harms, or "" if none does. Latency does not decide, because its differences
// between these are noise. Of equals the first wins, so list smaller changes first. The
// first candidate is today's, and is kept if it qualifies.
func Recommend(candidates []Candidate, harms ...results.Event) string {
	safe := slices.DeleteFunc(slices.Clone(candidates), func(c Candidate) bool { return !c.Safety.Prevents(harms...) })
	switch {
	case len(safe) == 0:
		return ""
	case safe[0].Path == candidates[0].Path:
		return safe[0].Path
	}
	return slices.MinFunc(safe, func(a, b Candidate) int {
		return cmp.Compare(a.RoundTrips()+a.Commits(), b.RoundTrips()+b.Commits())
	}).Path
}

// Incident is one order that a trial charged or recorded twice.
type Incident struct {
	Class    results.FaultClass `json:"class"`
	Scripted bool               `json:"scripted"` // not from the service's own traffic
	History  string             `json:"history"`  // file, relative to the review
	Order    int64              `json:"order"`
	Steps    []IncidentStep     `json:"steps"` // in the order of time
}

// IncidentStep is something that a client or the servers did.
type IncidentStep struct {
	AtNS   int64  `json:"at_ns"`            // since the first step
	Client string `json:"client,omitempty"` // A or B; "" for the fault and the promotion
	Action Action `json:"action"`
	Result string `json:"result,omitempty"` // as in the history
}

// Action names an IncidentStep.
type Action string

// The actions.
const (
	ActionFault     Action = "fault"
	ActionPromotion Action = "promotion"
	ActionAcquire   Action = "acquire"
	ActionRead      Action = "read"
	ActionPay       Action = "pay"
	ActionCharge    Action = "charge"
	ActionRelease   Action = "release"
)
