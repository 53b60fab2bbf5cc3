package latency

import (
	"slices"
)

// Table holds the results for one network as the reports show them, with a row for each path. It joins
// up to four comparisons, which may differ in their rates. If the job was measured again, it has the result that
// counts.
type Table struct {
	// Acquire and Job are the same comparison, unless they were measured separately (see Entry.JobOnly).
	Acquire, Job Comparison
	Synced       Comparison // the job with synced commits; it has no paths if that was not measured
	Reconnected  Comparison // the acquire after the replica has reconnected, likewise; see Entry.Reconnected
}

// Tables groups the comparisons of a run without hot keys by their network.
func Tables(entries []Entry) (tables []Table) {
	for _, c := range Comparisons(entries) {
		network := c.Network
		network.ReplicaNagle = network.ReplicaNagle && !c.Entries[0].Reconnected
		i := slices.IndexFunc(tables, func(t Table) bool { return t.Job.Network == network })
		switch {
		case i < 0:
			tables = append(tables, Table{Acquire: c, Job: c})
		case c.Superseded():
		case c.Entries[0].Reconnected:
			tables[i].Reconnected = c
		case c.LedgerSync:
			tables[i].Synced = c
		default:
			tables[i].Job = c
		}
	}
	return tables
}

// Find returns the path with the given Name, or nil if the comparison lacks it.
func (c Comparison) Find(name string) *Entry {
	for _, e := range c.Entries {
		if e.Name() == name {
			return e
		}
	}
	return nil
}
