package results

import "time"

// CapacitySchema names the layout of capacity.json.
const CapacitySchema = "lockcost/capacity/v8"

// Capacity is the content of capacity.json, the record of one `lockcost sweep`.
// Points have the measurements. Limits are computed from them by
// analysis.SummarizeSweep.
type Capacity struct {
	Schema      string      `json:"schema"`
	StartedAt   time.Time   `json:"started_at"`
	EndedAt     time.Time   `json:"ended_at"`
	Interrupted bool        `json:"interrupted"` // the same command resumes the sweep
	Environment Environment `json:"environment"`
	Driver      Driver      `json:"driver"`
	Plan        Plan        `json:"plan"`
	Search      Search      `json:"search"`
	// Arguments are the command-line flags, saved for resuming, with secrets redacted.
	Arguments []string  `json:"arguments,omitempty"`
	Anomalies []Anomaly `json:"anomalies,omitempty"`
	Points    []Point   `json:"points"`
	Limits    []Limit   `json:"limits"`
}

// Count returns the number of runs.
func (c *Capacity) Count() (n int) {
	for _, p := range c.Points {
		n += len(p.Probes) + len(p.Runs) + len(p.Discarded)
	}
	return n
}

// Search holds the settings of a sweep's search for the highest rate at which each path meets the SLOs.
type Search struct {
	SLOs       []SLO   `json:"slos"`
	StartPerS  float64 `json:"start_per_s"`
	MinPerS    float64 `json:"min_per_s"`
	MaxPerS    float64 `json:"max_per_s"`
	DurationNS int64   `json:"duration_ns"` // minimum duration of a run that confirms a rate
	Rounds     int     `json:"rounds"`      // number of such runs at each end of a range
}

// Point is one path at one rate. Its Runs are the long runs that confirm the rate. Discarded has both long runs and
// probes.
type Point struct {
	Path
	Probes []Run `json:"probes"` // short runs, which only steer the search
}

// Limit is the range of rates within which a path stops meeting an SLO. With
// EffectNone it is the limit of the lock alone, with EffectCharge that of the job.
type Limit struct {
	Path    string            `json:"path"`
	Options map[string]string `json:"options"`
	Effect  Effect            `json:"effect"`
	Network
	SLO SLO `json:"slo"`
	// LowPerS is the highest rate up to which every step passed; nil if there is none.
	LowPerS *float64 `json:"low_per_s"`
	// HighPerS is the lowest rate whose step failed; nil if there is none.
	HighPerS   *float64   `json:"high_per_s"`
	Bottleneck Bottleneck `json:"bottleneck,omitempty"` // the bottleneck at HighPerS
	// Confirmed is set if both ends have Search.Rounds long runs.
	Confirmed bool   `json:"confirmed"`
	Steps     []Step `json:"steps"` // ordered by rate
}

// Label returns the name of the path with its options and added RTTs.
func (l Limit) Label() string { return l.Name() + l.suffix() }

// Name returns the name of the path with its options.
func (l Limit) Name() string { return Path{Path: l.Path, Options: l.Options}.Name() }

// Step is the result of checking a Point against one SLO. It is based on the point's long runs or, if there are
// none, on its best probe.
type Step struct {
	SLOCheck
	Probes int `json:"probes"`
	Runs   int `json:"runs"`
	// Bottleneck is set if the rate was too high: the percentile was above the limit, or the path did not keep up.
	Bottleneck Bottleneck `json:"bottleneck,omitempty"`
}

// Passed reports whether the step has met the SLO, or lacks only the rounds to confirm that.
func (s Step) Passed() bool { return !s.Failed() && (s.Outcome == SLOMet || s.Doubt == DoubtRounds) }

// Failed reports whether the rate was too high. A step that has neither passed nor failed was too close to call.
func (s Step) Failed() bool { return s.Bottleneck != "" }
