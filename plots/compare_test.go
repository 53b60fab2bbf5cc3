package plots

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// compared returns the figure of some runs, its texts, and their table.
func compared(t *testing.T, records ...*latency.Record) (body chart.Rows, texts, table string) {
	t.Helper()
	runs := latencytext.NewRuns([]string{"a/old", "a/new", "b/new", "b/other"}[:len(records)], records)
	page := comparePage(runs)
	var out strings.Builder
	if err := runs.Write(&out); err != nil {
		t.Fatal(err)
	}
	resultstest.CheckWidth(t, out.String())
	return page.Body.(chart.Rows), checkLayout(t, page), out.String()
}

// variant returns a copy of a summarized run in which only the plan, the servers or the list of entries differs.
func variant(r *latency.Record, change func(*latency.Record)) *latency.Record {
	c := *r
	c.Entries, c.Environment.Servers = slices.Clone(r.Entries), slices.Clone(r.Environment.Servers)
	change(&c)
	return &c
}

// asValkey keeps only the slow state of the replica, as a run with Valkey 9 has it.
func asValkey(r *latency.Record) {
	r.Entries = slices.DeleteFunc(r.Entries, func(e latency.Entry) bool { return !e.ReplicaNagle })
	r.Plan.Networks = []results.Network{r.Entries[0].Network}
	for i, s := range r.Environment.Servers {
		if s.Kind == "Redis" {
			r.Environment.Servers[i].Kind, r.Environment.Servers[i].Version = "Valkey", "9.0.0"
		}
	}
}

func TestCompare(t *testing.T) {
	t.Parallel()
	charge := load(t, "charge")
	same := func() *latency.Record { return variant(charge, func(*latency.Record) {}) }

	t.Run("an upgrade is compared in both states of the replica", func(t *testing.T) {
		body, _, table := compared(t, charge, variant(charge, asValkey))
		want := regexp.MustCompile(`Redis 7\S+ +Valkey 9.0.0\n(.*\n)+` +
			`  setnx-wait .* slower\)\n  … after a reconnection[ \d.]+\n`)
		if !want.MatchString(table) {
			t.Errorf("got\n%s\nwant it to match %s", table, want)
		}
		i := slices.IndexFunc(body.Rows, func(row chart.Row) bool { return row.Detail == "setnx-wait" })
		fresh, reconnected := body.Columns[0].Cells[i][1].Remark, body.Columns[0].Cells[i+1][1].Remark
		if !strings.HasSuffix(fresh.Text, "ms slower") || reconnected.Strong || reconnected.Text == "" {
			t.Errorf("got %+v, and %+v after a reconnection; want a slower WAIT, and then no clear change", fresh, reconnected)
		}
	})

	t.Run("equal runs have the names of their directories and no change", func(t *testing.T) {
		_, texts, table := compared(t, charge, charge, charge, charge)
		if all := texts + table; !strings.Contains(texts, "old → a/new, b/new or other") ||
			strings.Contains(all, "slower") || strings.Contains(all, "faster") {
			t.Errorf("got\n%s", all)
		}
	})

	t.Run("a name has every difference", func(t *testing.T) {
		_, texts, _ := compared(t, charge, variant(charge, func(r *latency.Record) {
			asValkey(r)
			r.Plan.Pool, r.Plan.HoldNS = 13, 40e6
		}))
		if want := "Run B: Valkey 9.0.0, pool of 13, each payment takes 40ms"; !strings.Contains(texts, want) {
			t.Errorf("got\n%s\nwant %q", texts, want)
		}
	})

	t.Run("rows go by the code", func(t *testing.T) {
		// On a shared connection, setnx-wait sends WAIT after the reply.
		body, _, _ := compared(t, charge, variant(charge, func(r *latency.Record) {
			r.Plan.SharedConnection = true
			r.Entries = slices.DeleteFunc(r.Entries, func(e latency.Entry) bool { return e.Path == "setnx-then-wait" })
		}))
		i := slices.IndexFunc(body.Rows, func(row chart.Row) bool { return strings.Contains(row.Name, "pipeline") })
		if bar := body.Columns[0].Cells[i][1]; bar.Tag != "shared connection" || bar.Text != notMeasured {
			t.Errorf("got %+v, want no pipeline on the shared connection", bar)
		}
	})

	t.Run("costs need the same baseline", func(t *testing.T) {
		body, _, _ := compared(t, charge, variant(charge, func(r *latency.Record) {
			r.Entries = slices.DeleteFunc(r.Entries, func(e latency.Entry) bool { return e.Path == "setnx" })
		}))
		if got := body.Columns[1].Title; got != "Job P99 (ms)" {
			t.Errorf("got the column %q, want the whole job", got)
		}
	})

	t.Run("only an SLO of all runs is shown", func(t *testing.T) {
		body, _, _ := compared(t, judge(t, same(), "p99=2ms", "p99=100us"), judge(t, same(), "p99=2ms"))
		if lines, marks := body.Columns[0].Limits, alarms(body, 0); len(lines) != 1 || len(marks) != 8 {
			t.Errorf("got %v and marks on %q, want one line, and both forms of WAIT in both runs and states", lines, marks)
		}
	})

	t.Run("withheld numbers stay withheld", func(t *testing.T) {
		busy := edited(t, eachRound("", disturb))
		body, _, table := compared(t, charge, busy)
		for _, column := range body.Columns {
			for _, bar := range slices.Concat(column.Cells...) {
				if bar.Tag == "new" && (bar.Value != 0 || bar.Remark.Text != "" || strings.ContainsAny(bar.Text, "0123456789")) {
					t.Errorf("got %+v, want no number", bar)
				}
			}
		}
		if !regexp.MustCompile(`(?m)^new: .*too few quiet(.*\n)+  setnx-wait +[\d.]+ +withheld$`).MatchString(table) {
			t.Errorf("got\n%s\nwant a warning, and no number of the second run", table)
		}
		if _, texts, _ := compared(t, busy, busy); strings.Contains(texts, "confidence") {
			t.Errorf("got\n%s\nwant no note on lines that are not there", texts)
		}
	})
}
