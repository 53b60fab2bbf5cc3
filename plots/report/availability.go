package report

import (
	"fmt"
	"math"
	"slices"
	"time"

	"lockcost/results/text"
	"lockcost/results/units"
)

// availability returns what one crash costs, and which orders stay unpaid. The
// estimate has its own section, apart from the measurements.
func (r *Report) availability() []text.Section {
	tables := text.CrashTables(r.Crashes)
	if len(tables) > 0 {
		tables[0].Notes = append(tables[0].Notes,
			"Outage: the longest time without a grant (median). It grows with Sentinel's down-after "+
				"(default 30 s) or the cluster's node timeout (default 15 s).",
			"At risk: held at the crash. "+
				"Orphaned: left without a holder until the TTL, mostly after the order was paid. "+
				"Lost: still held after the failover, but missing on the new primary "+
				"(– if no lock was held that long). All are means per crash.",
			"No replication lag is injected in these trials, so “lost” does not rank the paths. "+
				"The matrix shows what happens with lag.",
		)
	}
	return append(tables, r.estimate(), text.Blockages(r.Blockages))
}

func (r *Report) estimate() text.Section {
	e := r.Estimate
	if e == nil {
		return text.Section{}
	}
	var checks []string
	for _, c := range e.Checks {
		if at := load(c.JobsPerS, c.HoldNS); !slices.Contains(checks, at) {
			checks = append(checks, at)
		}
	}
	return text.Section{
		Title: "Estimate for one failover at " + load(r.RatePerS, r.HoldNS),
		Lead: []string{fmt.Sprintf(
			"With the lock of setnx and the measured outage of %s (%s), about %s locks are at risk and %s orphaned.",
			units.Duration(e.OutageNS), text.CrashSetup(e.Checks[0].CrashSetup),
			text.MeanCount(e.Held), text.MeanCount(e.Orphaned))},
		Notes: []string{fmt.Sprintf(
			"At risk = rate × hold; orphaned = rate × min(hold, outage). This is within %.0f %% of the trials at %s. "+
				"Set your own numbers with --rate and --hold.", math.Ceil(100*e.MaxError), text.List(checks, "and"))},
	}
}

func load(jobsPerS float64, holdNS int64) string {
	return fmt.Sprintf("%s jobs/s with hold %v", units.Rate(jobsPerS), time.Duration(holdNS))
}
