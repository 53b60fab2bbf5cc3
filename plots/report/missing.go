package report

import (
	"slices"
	"strings"

	"lockcost/plots/text"
)

// Missing is a measurement that the sources lack.
type Missing struct {
	What    string `json:"what"`
	Command string `json:"command"` // measures it
}

func (r *Report) missing() []Missing {
	var all []Missing
	if len(r.Paths) == 0 {
		all = []Missing{{"cost", "lockcost run"}, {"safety", "lockcost failover"}}
	}
	if paths := r.names(r.lacksJobCost); len(paths) > 0 {
		command := "lockcost run" + pathsFlag(append([]string{plainLock}, paths...))
		all = append(all, Missing{"job cost of " + text.PathNames(paths), command})
	}
	if paths := r.names(func(p Path) bool { return len(p.Untested()) > 0 }); len(paths) > 0 {
		all = append(all, Missing{"safety of " + text.PathNames(paths), "lockcost failover" + pathsFlag(paths)})
	}
	if len(r.Limits) == 0 {
		all = append(all, Missing{"capacity", "lockcost sweep --slo p99=5ms"})
	}
	if r.onCluster() {
		for i := range all {
			all[i].Command += " --topology cluster"
		}
	}
	if slices.Equal(r.ledgers(), []string{"PostgreSQL"}) {
		for i := range all {
			all[i].Command += " --ledger postgres"
		}
	}
	return all
}

// lacksJobCost reports whether no run has an interval for what the path adds to the job.
func (r *Report) lacksJobCost(p Path) bool {
	_, ranked := r.rank([]string{p.Path})
	return len(ranked) == 0 && p.Path != plainLock
}

func (r *Report) missingTable() text.Section {
	t := text.Section{Title: "Not measured", Rows: [][]string{{"what", "command"}}}
	for _, m := range r.Missing {
		t.Rows = append(t.Rows, []string{m.What, text.Code(m.Command)})
	}
	if r.Cluster != nil {
		for _, m := range r.Cluster.Missing {
			t.Rows = append(t.Rows, []string{m.What + ", on Redis Cluster", text.Code(m.Command)})
		}
	}
	return t
}

func pathsFlag(paths []string) string { return " --paths " + shellQuote(strings.Join(paths, ",")) }

// shellQuote quotes the argument if a POSIX shell requires it.
func shellQuote(argument string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_=:,.@/+"
	if strings.Trim(argument, plain) == "" {
		return argument
	}
	return "'" + strings.ReplaceAll(argument, "'", `'\''`) + "'"
}

// plainLock is the path without any remedy.
const plainLock = "setnx"
