package verdict

import (
	"slices"
	"strings"
	"unicode"

	"lockcost/bench/check/internal/trace"
)

// Schema says which statements cannot affect each other. It goes by the words of a statement instead of parsing it, so
// it may see a table that is not used, but misses none that is named. The zero Schema knows no tables.
type Schema struct {
	// Indirect holds the names through which a statement can reach a table that it does not name, such as those of
	// views, functions, and tables with triggers. Tables holds the names of all other tables.
	Tables, Indirect []string
}

// cascading lists the words of statements that can change other tables than they name.
var cascading = []string{"delete", "truncate", "replace", "execute", "call"}

// wordsOf splits a text at everything but letters and underscores. That drops the digits of a name, which
// Step.Operation does not keep.
func wordsOf(text string) []string {
	return strings.FieldsFunc(strings.ToLower(text), func(r rune) bool { return r != '_' && !unicode.IsLetter(r) })
}

// tables returns the tables that a step uses, or nil if it may use any. Those of a commit are the tables of its
// transaction, whose writes it makes visible.
func (s Schema) tables(step trace.Step) (tables []string) {
	for _, operation := range append([]string{step.Operation}, step.Concludes...) {
		all, before := wordsOf(operation), len(tables)
		named := func(name string) bool {
			return !slices.ContainsFunc(wordsOf(name), func(w string) bool { return !slices.Contains(all, w) })
		}
		for _, table := range s.Tables {
			if named(table) {
				tables = append(tables, table)
			}
		}
		if len(tables) == before || slices.ContainsFunc(s.Indirect, named) || slices.ContainsFunc(cascading, named) {
			return nil
		}
	}
	return tables
}

// Commute reports whether some steps are plain reads that have the same results before and after the steps of another
// request. When in doubt, it returns false.
func (s Schema) Commute(reads, others trace.Log) bool {
	isRead := func(e trace.Event) bool { return e.Step.Server == trace.Database && e.Step.Kind == trace.Read }
	for _, read := range reads {
		affects := func(e trace.Event) bool { return !isRead(e) && s.affects(e.Step, read) }
		if !isRead(read) || slices.ContainsFunc(others.To(trace.Database), affects) {
			return false
		}
	}
	return true
}

// affects reports whether a statement that locks or writes can change what another request sees from a read onward.
func (s Schema) affects(step trace.Step, read trace.Event) bool {
	written, seen := s.tables(step), s.tables(read.Step)
	switch {
	case written == nil || seen == nil:
		return true
	case read.Reply.InTransaction: // it may take the snapshot from which its transaction reads all other tables
		return true
	case step.Kind == trace.Query: // without a function of the user's it only takes locks, which a plain read ignores
		return false
	}
	return slices.ContainsFunc(written, func(table string) bool { return slices.Contains(seen, table) })
}
