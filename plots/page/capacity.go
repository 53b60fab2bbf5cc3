package page

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// sweep returns the review's sweep, with names for the paths that fit into a table and a figure.
func (r review) sweep() latencytext.Sweep {
	names := map[string]string{
		"setnx": "Plain lock", "setnx-wait": "WAIT", "fencing": "Fencing token", "idempotent": "Unique key",
		"conditional": "Conditional UPDATE",
	}
	for _, c := range r.Sweep.Capacity {
		if c.Name == "setnx-wait" && c.Shared {
			names[c.Name] = "WAIT on the shared connection"
		} else if c.Name == "setnx-wait"+poolOption(c) {
			names[c.Name] = fmt.Sprint("WAIT on a pool of ", c.Pool)
		}
	}
	return latencytext.Sweep{Record: r.Sweep, Names: names}
}

// poolOption returns the end of the name of a path that has a pool of its own.
func poolOption(c latency.Capacity) string { return fmt.Sprint(":pool=", c.Pool) }

// capacityAnswers returns the answers that come from the sweep.
func (r review) capacityAnswers() []answer {
	s := r.sweep()
	return []answer{
		{"Which remedies can we afford?", text.JoinNonEmpty(" ", s.Affordable(), s.Connections(), r.extraCommits())},
		{"What breaks first?", text.JoinNonEmpty(" ", append(s.Lag(), s.BreaksFirst())...)},
	}
}

// extraCommits names the remedies that need more of the database, which an SLO of the lock does not show.
func (r review) extraCommits() string {
	var sentences []string
	for _, c := range r.Sweep.Capacity {
		if c.Commits > 1 {
			sentences = append(sentences, fmt.Sprintf("%s needs %d commits for each order instead of one.",
				r.sweep().Name(c.Name), c.Commits))
		}
	}
	if r.storesIntent() {
		sentences = append(sentences, "The change below may also need a commit more than the table shows.")
	}
	return strings.Join(sentences, " ")
}

// capacity returns the sweep's table for the lock, and that for the whole job if it has one. The first also says what
// each remedy prevents.
func (r review) capacity() (tables []text.Section) {
	s := r.sweep()
	for n, series := range s.Series() {
		table := s.Table(series)
		var header []string
		for _, heading := range table.Headings {
			header = append(header, text.JoinNonEmpty(" ", heading[:]...))
		}
		header[0] = s.Title(series)
		if n == 0 {
			header = slices.Insert(header, 1, "prevents")
			for i, c := range s.Capacity {
				table.Rows[i] = slices.Insert(table.Rows[i], 1, r.prevents(strings.TrimSuffix(c.Name, poolOption(c))))
			}
		}
		tables = append(tables, text.Section{Rows: append([][]string{header}, table.Rows...)})
	}
	return tables
}

// capacityConditions says for what and where the capacity was measured.
func (r review) capacityConditions() string {
	plan, mark := r.Sweep.Plan, r.assumed
	if r.SweepGiven {
		mark = func(value, _ string) string { return value }
	}
	pools, each, client := "no given pool size", "", "go-redis"
	if plan.Instances > 1 {
		each = " each"
	}
	if plan.SharedConnection {
		pools, client = "one shared connection to Redis"+each, "a Go client"
	} else if plan.Pool > 0 {
		pools = units.Count(plan.Pool, "connection") + " to Redis" + each
	}
	where := "our own servers on " + r.Sweep.StartedAt.Format(time.DateOnly)
	if !plan.External() {
		where = fmt.Sprintf("a test machine with %s, %s", units.Count(r.Sweep.Environment.CPUs, "CPU"),
			injected(plan.Networks[0], mark))
	}
	return fmt.Sprintf("We take %s orders a second today, and our SLO is %s. We have %s with %s. "+
		"The table was measured with %s on %s.", r.assumed(units.Rate(r.Service.RatePerS), "rate"),
		mark(r.sweep().SLOs(), "slo"), mark(units.Count(max(plan.Instances, 1), "instance"), "instances"),
		mark(pools, "pool"), client, where)
}

// injected describes the simulated network, as a phrase that begins with "with".
func injected(n results.Network, mark func(value, flag string) string) string {
	peers := map[results.Hop]string{
		results.ClientRTT: "Redis", results.ReplicaRTT: "its replica", results.LedgerRTT: "the database",
	}
	var parts []string
	for _, hop := range []results.Hop{results.ClientRTT, results.ReplicaRTT, results.LedgerRTT} {
		distance := "on the same host"
		if rtt := n.RTT(hop); rtt > 0 {
			distance = setting(int64(rtt)) + " away"
		}
		parts = append(parts, peers[hop]+" "+mark(distance, string(hop)))
	}
	return "with " + text.List(parts, "and")
}

// capacityNote explains the tables.
func (r review) capacityNote() string {
	s := r.sweep()
	tested := "“Prevents” comes from trials of " + nouns(r.screened(), "and") + ". A second record is a " +
		"duplicate row in our database, and WAIT waits until the replica has the lock."
	return strings.Join(append([]string{tested, s.Legend()}, s.Caveats()...), " ")
}

// screened returns the faults with which every remedy was tested, as far as they can happen to the service.
func (r review) screened() []safety.FaultClass {
	return slices.DeleteFunc(slices.Clone(assessment.ScreenedFaults), func(c safety.FaultClass) bool {
		return r.Service.DatabaseOnly && c == safety.ClassReplyLost
	})
}

// prevents says which of the harms that the plain lock has suffered in the trials a path was spared.
func (r review) prevents(path string) string {
	i := slices.IndexFunc(r.Remedies, func(remedy assessment.Remedy) bool {
		return remedy.Path == path || remedy.Path == path+providerKey
	})
	switch {
	case i < 0:
		return "not tested"
	case i == 0:
		return "(baseline)"
	}
	plain, remedy := r.Remedies[0].Safety, r.Remedies[i].Safety
	open := slices.DeleteFunc(r.screened(), func(c safety.FaultClass) bool {
		return plain.Cells[c].Tested && (remedy.Cells[c].Tested || remedy.Cells[c].NotApplicable != "")
	})
	finding := "nothing"
	for n, harm := range r.Service.Harms() {
		spared := slices.DeleteFunc(plain.With(harm), func(c safety.FaultClass) bool {
			return slices.Contains(open, c) || remedy.Cells[c].Has(harm)
		})
		if len(spared) == 0 {
			continue
		}
		finding = "a second record"
		if harm == safety.ChargedTwice {
			finding = "a second charge"
		}
		if remedy.With(harm) != nil {
			finding += " in " + nouns(spared, "or") + ", but not in " + nouns(remedy.With(harm), "or")
		} else if n > 0 {
			finding += ", but not a second charge"
		}
		break
	}
	if strings.HasSuffix(r.Remedies[i].Path, providerKey) {
		finding += ", if we also send an idempotency key"
	}
	switch {
	case len(open) == 0:
		return finding
	case strings.HasPrefix(finding, "nothing"):
		return "inconclusive for " + nouns(open, "and")
	}
	return finding + "; inconclusive for " + nouns(open, "and")
}
