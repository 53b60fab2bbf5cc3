package verdict

import (
	"regexp"
	"slices"
	"strings"

	"lockcost/bench/safety/check/internal/trace"
)

// Schema says which statements cannot affect each other. It goes by the words of a statement instead of parsing it, so
// it may see a table that is not used, but misses none that is named. The zero Schema knows no tables.
type Schema struct {
	// Indirect holds the names through which a statement can reach a table that it does not name, such as those of
	// views, functions, and tables with triggers. Tables holds the names of all other tables.
	Tables, Indirect []string
}

// word leaves out digits, because those of an identifier are replaced in Step.Operation.
var word = regexp.MustCompile(`[\pL_]+`)

// cascading lists the words of statements that can change other tables than they name.
var cascading = []string{"delete", "truncate", "replace", "execute", "call"}

// tables returns the tables that a statement uses, or nil if it may use any.
func (s Schema) tables(step trace.Step) []string {
	words := word.FindAllString(strings.ToLower(step.Operation), -1)
	named := func(name string) bool {
		return !slices.ContainsFunc(word.FindAllString(strings.ToLower(name), -1), func(w string) bool {
			return !slices.Contains(words, w)
		})
	}
	if slices.ContainsFunc(s.Indirect, named) || slices.ContainsFunc(cascading, named) {
		return nil
	}
	var tables []string
	for _, table := range s.Tables {
		if named(table) {
			tables = append(tables, table)
		}
	}
	return tables
}

// Commutes reports whether a step is a plain read that has the same result before and after the
// steps of another request. When in doubt, it returns false.
func (s Schema) Commutes(read trace.Event, others trace.Log) bool {
	if read.Step.Server != trace.Database || read.Step.Kind != trace.Read {
		return false
	}
	tables := s.tables(read.Step)
	if read.Reply.InTransaction { // it may take the snapshot from which the transaction reads all other tables
		tables = nil
	}
	return !slices.ContainsFunc(others.To(trace.Database), func(e trace.Event) bool {
		if e.Step.Kind == trace.Read {
			return false
		}
		used := s.tables(e.Step)
		if tables == nil || used == nil {
			return true
		}
		// A Query that names no function of the user's only takes locks, for which a plain read does not wait.
		return e.Step.Kind != trace.Query &&
			slices.ContainsFunc(used, func(t string) bool { return slices.Contains(tables, t) })
	})
}
