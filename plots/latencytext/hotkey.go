package latencytext

import (
	"fmt"
	"slices"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/units"
)

// hotKeyTables returns two tables: how long jobs wait for a hot key, and what causes the wait.
func hotKeyTables(r *latency.Record) []string {
	header := []string{"", "utilization", "wait P50", "wait P99", "gave up", "ideal P99", "goodput"}
	waits := hotKeyTable(r, header, func(h *latency.HotKey) []string {
		return []string{
			fmt.Sprintf("%.0f %%", 100*h.Utilization), Latency(h.Wait[results.P50]), Latency(h.Wait[results.P99]),
			units.Percent(h.GaveUpRatio), Latency(h.Ideal[results.P99]), units.Rounded(h.GoodputPerS) + "/s",
		}
	})
	header = []string{"", "hand-over", "overtaken", "requests", "payments", "cold job P50", "cold job P99"}
	if r.Plan.HotShare == 1 {
		header = header[:len(header)-2]
	}
	causes := hotKeyTable(r, header, func(h *latency.HotKey) []string {
		handOver, requests := text.Absent, text.Absent
		if h.HandOverNS > 0 {
			handOver = units.Duration(h.HandOverNS)
		}
		if h.Requests > 0 {
			requests = fmt.Sprintf("%.1f", h.Requests)
		}
		return []string{
			handOver, fmt.Sprintf("%.0f %%", 100*h.OvertakenRatio), requests, fmt.Sprintf("%.1f", h.Payments),
			Latency(h.Cold[results.P50]), Latency(h.Cold[results.P99]),
		}[:len(header)-1]
	})
	return slices.Concat(waits, []string{""}, causes)
}

func hotKeyTable(r *latency.Record, header []string, cells func(*latency.HotKey) []string) []string {
	var groups []text.RowGroup
	for _, c := range latency.Comparisons(r.Entries) {
		g := text.RowGroup{Heading: Conditions(r.Plan, c.Conditions)}
		for _, e := range c.Entries {
			values := slices.Repeat([]string{text.Absent}, len(header)-1)
			if e.HotKey != nil {
				values = cells(e.HotKey)
			}
			g.Rows = append(g.Rows, append([]string{rowName(r.Plan, e, latency.SpanJob)}, values...))
		}
		groups = append(groups, g)
	}
	return text.GroupedColumns(header, groups)
}

// hotKeyNotes says what limits each path, and explains the columns.
func hotKeyNotes(r *latency.Record) []string {
	var limits, sleepers, slowed []string
	for _, c := range latency.Comparisons(r.Entries) {
		for _, e := range c.Entries {
			h := e.HotKey
			if h == nil {
				continue
			}
			if h.LimitPerS > 0 && c.Conditions == r.Entries[0].Conditions {
				limits = append(limits, units.Rounded(h.LimitPerS)+"/s with "+e.Name())
			}
			if h.Busy > max(0.8, 1.25*h.Utilization) && !slices.Contains(slowed, e.Name()) {
				slowed = append(slowed, e.Name())
			}
			if h.Sleeps && !slices.Contains(sleepers, e.Name()) {
				sleepers = append(sleepers, e.Name())
			}
		}
	}
	note := func(format string, items []string) string {
		if items == nil {
			return ""
		}
		return fmt.Sprintf(format, text.List(items, "and"))
	}
	cold := ""
	if r.Plan.HotShare < 1 {
		cold = "Cold jobs have a key of their own; the other columns count only those with a hot key."
	}
	return []string{
		note("A key serves one job at a time: at most %s.", limits),
		note("The polling interval, not Redis, causes the latency of %s: the key is free while its waiters sleep.", sleepers),
		note("With %s, jobs held the key far longer than they do alone, so it was nearly always busy: "+
			"the waiters or other load slowed the servers down.", slowed),
		cold,
		"“Ideal” is a FIFO queue with instant hand-over and the same arrivals and hold times. “Hand-over” is the mean " +
			"time from a release to the next grant. A waiter is overtaken if a later job gets the lock first. Requests " +
			"and payments are counted per grant; the requests are those to the lock server, or to the ledger if the path " +
			"has no lock server.",
	}
}
