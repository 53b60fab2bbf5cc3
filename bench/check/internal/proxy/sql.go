package proxy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/DataDog/go-sqllexer"

	"lockcost/bench/check/internal/trace"
)

// statements turns the SQL of one connection into steps.
type statements struct {
	dialect sqllexer.DBMSType
	current *trace.Step // the step whose reply is awaited
	// uncommitted holds the operations of the statements that have locked or written in the open transaction.
	uncommitted []string
}

var (
	obfuscator = sqllexer.NewObfuscator(sqllexer.WithReplaceDigits(true), sqllexer.WithReplaceBoolean(true),
		sqllexer.WithReplaceNull(true), sqllexer.WithReplacePositionalParameter(true))
	normalizer = sqllexer.NewNormalizer(sqllexer.WithCollectTables(true))

	longColumnList = regexp.MustCompile(`^(?i)(SELECT) .{30,}? (FROM )`)
	leadingComment = regexp.MustCompile(`^/\*.*?\*/ ?`)
)

// step returns the step for one or more statements, or nil if no other request can tell that they have run. That is
// so for BEGIN, for the settings of a session, and for the end of a transaction that has only read.
func (s *statements) step(sql string) *trace.Step {
	s.current = nil
	step := &trace.Step{Server: trace.Database, Operation: sql}
	normal, metadata, err := sqllexer.ObfuscateAndNormalize(sql, obfuscator, normalizer, sqllexer.WithDBMS(s.dialect))
	if err == nil {
		step.Operation, step.Tables = normal, metadata.Tables
	}
	for statement := range strings.SplitSeq(strings.ToUpper(step.Operation), ";") {
		kind := kindOf(strings.TrimSpace(statement))
		if kind < trace.Rollback || s.uncommitted != nil || step.Kind > trace.Read {
			step.Kind = max(step.Kind, kind)
		}
	}
	if step.Kind == 0 {
		return nil
	}
	if step.Kind >= trace.Rollback && s.uncommitted != nil { // tell the request's COMMIT from that of a poller
		step.Operation += " after " + s.uncommitted[len(s.uncommitted)-1]
		step.Concludes = s.uncommitted
	}
	step.Text = longColumnList.ReplaceAllString(leadingComment.ReplaceAllString(oneLine(sql), ""), "$1 … $2")
	s.current = step
	return step
}

// replied must be called with the reply to each request.
func (s *statements) replied(r *trace.Reply) *trace.Reply {
	switch {
	case !r.InTransaction || s.current != nil && s.current.Kind >= trace.Rollback:
		s.uncommitted = nil
	case s.current != nil && s.current.Kind > trace.Read:
		s.uncommitted = append(s.uncommitted, s.current.Operation)
	}
	s.current = nil
	return r
}

var (
	invisible = regexp.MustCompile(
		`^($|(BEGIN|START|SET|SHOW|USE|SAVEPOINT|RELEASE|ROLLBACK\b.*\bTO|DEALLOCATE|DISCARD|RESET|(UN)?LISTEN)\b)`)
	commits   = regexp.MustCompile(`^(COMMIT|END)\b`)
	rollsBack = regexp.MustCompile(`^(ROLLBACK|ABORT)\b`)
	selects   = regexp.MustCompile(`^[( ]*(SELECT|WITH)\b`)
	locksRows = regexp.MustCompile(`\bFOR (NO KEY |KEY )?(UPDATE|SHARE)\b|\bLOCK IN SHARE MODE\b`)
	writes    = regexp.MustCompile(`\b(INSERT|UPDATE|DELETE|MERGE)\b`)
	call      = regexp.MustCompile(`(\w+) ?\(`)

	// harmless lists the words before a parenthesis that are not a call of a function with effects.
	harmless = strings.Fields("ALL AND ANY AS AVG BY CAST COALESCE CONCAT COUNT EXISTS FROM IFNULL IN JOIN LOWER MAX " +
		"MIN NOT NOW ON OR OVER SELECT SUM UNION UPPER USING VERSION WHEN WHERE")
)

// kindOf classifies a normalized statement in upper case. It returns 0 for a statement that is not a step.
func kindOf(statement string) trace.Kind {
	switch {
	case invisible.MatchString(statement):
		return 0
	case commits.MatchString(statement):
		return trace.Commit
	case rollsBack.MatchString(statement):
		return trace.Rollback
	case !selects.MatchString(statement) || writes.MatchString(locksRows.ReplaceAllString(statement, "")):
		return trace.Write
	case locksRows.MatchString(statement):
		return trace.Query
	}
	for _, match := range call.FindAllStringSubmatch(statement, -1) {
		if !slices.Contains(harmless, match[1]) {
			return trace.Query
		}
	}
	if !strings.Contains(statement, " FROM ") {
		return 0
	}
	return trace.Read
}
