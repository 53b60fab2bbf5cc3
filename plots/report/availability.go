package report

import (
	"lockcost/plots/text"
)

// availability returns what one crash costs, and which orders stay unpaid.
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
	return append(tables, text.Blockages(r.Blockages))
}
