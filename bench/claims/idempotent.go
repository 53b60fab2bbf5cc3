package claims

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/go-sql-driver/mysql"

	"lockcost/env"
)

var idempotentOnce = Claim{
	ID:        "idempotent-once",
	Statement: "A unique key makes the effect happen once while the work may run twice.",
	Method: "Black-hole replication, acquire locks and kill the primary, so that a second client runs the same jobs. " +
		"Each charge inserts a row with a unique key in its transaction.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 9 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{scenarios: "crash-unreplicated", paths: "idempotent", trials: 6},
		countRepeatedJobs), judgeRepeatedJobs),
}

// repeatedJobs compares how often work ran with how often it was charged.
type repeatedJobs struct {
	trialCount
	Executions int64 `json:"second_executions"` // overlapping the first
	Charges    int64 `json:"double_charges"`
	Missing    int64 `json:"lost_charges"`
}

func countRepeatedJobs(found []scenario) repeatedJobs {
	s := found[0]
	return repeatedJobs{s.count(), s.DoubleGrants, s.DuplicateCharges, s.LostCharges}
}

func (m repeatedJobs) String() string {
	return fmt.Sprintf("In %d trials, %d jobs ran twice concurrently, with %d duplicate charges and %d lost charges.",
		m.Trials, m.Executions, m.Charges, m.Missing)
}

// judgeRepeatedJobs needs work that ran twice. Otherwise nothing was tested.
func judgeRepeatedJobs(m repeatedJobs) Judgment {
	switch {
	case m.insufficient():
		return m.notRun()
	case m.Charges > 0:
		return fails("%d orders were charged twice", m.Charges)
	case m.Missing > 0:
		return limited("nothing was charged twice, but %d charges are missing", m.Missing)
	case m.Executions == 0:
		return notRun("no work ran twice")
	}
	return holds("%d jobs ran twice, and each order was charged once", m.Executions)
}

var idempotentODKU = Claim{
	ID:        "idempotent-odku",
	Statement: "Catching a duplicate-key error around ON DUPLICATE KEY UPDATE detects the repeat.",
	Method: "Run `INSERT … ON DUPLICATE KEY UPDATE id = id` twice with one key, then a plain INSERT, " +
		"with clientFoundRows=false and true.",
	Needs:      []Need{Ledger},
	Estimate:   time.Second,
	experiment: newExperiment(withStack(env.Spec{NoRedis: true, Ledger: true}, insertTwice), judgeRepeats),
}

// repeatedInsert is the ledger's response to a repeated insert.
type repeatedInsert struct {
	FoundRows bool   `json:"client_found_rows"`
	First     int64  `json:"first_affected_rows"`
	Repeat    int64  `json:"repeat_affected_rows"`
	Error     string `json:"repeat_error"` // "" if there was none
	Duplicate bool   `json:"repeat_is_duplicate_error"`
	Plain     bool   `json:"plain_insert_is_duplicate_error"`
}

// duplicateEntry is MySQL's ER_DUP_ENTRY.
const duplicateEntry = 1062

func insertTwice(ctx context.Context, _ *runner, stack *env.Stack) (all list[repeatedInsert], err error) {
	for _, found := range []bool{false, true} {
		r, err := insertTwiceWith(ctx, stack.Ledger, found)
		if err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

func insertTwiceWith(ctx context.Context, dsn string, foundRows bool) (r repeatedInsert, err error) {
	cfg, err := mysql.ParseDSN(dsn)
	if err != nil {
		return r, err
	}
	cfg.ClientFoundRows = foundRows
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return r, err
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	affected := func(statement string) (int64, error) {
		result, err := db.ExecContext(ctx, statement)
		if err != nil {
			return 0, err
		}
		return result.RowsAffected()
	}
	const insert = "INSERT INTO lockcost_claims_markers (id) VALUES (7)"
	const upsert = insert + " ON DUPLICATE KEY UPDATE id = id"
	for _, statement := range []string{
		"DROP TABLE IF EXISTS lockcost_claims_markers", "CREATE TABLE lockcost_claims_markers (id BIGINT PRIMARY KEY)",
		upsert,
	} {
		if r.First, err = affected(statement); err != nil {
			return r, err
		}
	}
	r.FoundRows = foundRows
	if r.Repeat, err = affected(upsert); isDuplicate(err) {
		r.Error, r.Duplicate = err.Error(), true
	} else if err != nil {
		return r, err
	}
	if _, err = affected(insert); isDuplicate(err) {
		r.Plain, err = true, nil
	}
	return r, err
}

func isDuplicate(err error) bool {
	number, ok := errors.AsType[*mysql.MySQLError](err)
	return ok && number.Number == duplicateEntry
}

func (r repeatedInsert) String() string {
	result, plain := "no error", "is"
	if r.Error != "" {
		result = "the error " + r.Error
	}
	if !r.Plain {
		plain = "is not"
	}
	return fmt.Sprintf("with clientFoundRows=%v the first has %d affected rows, the repeat %d and %s; "+
		"a plain INSERT %s rejected with error %d",
		r.FoundRows, r.First, r.Repeat, result, plain, duplicateEntry)
}

// judgeRepeats requires the error with both settings of clientFoundRows,
// because code that catches the error does not know the setting.
func judgeRepeats(all list[repeatedInsert]) Judgment {
	var caught, same int
	for _, r := range all {
		if r.Duplicate {
			caught++
		}
		if r.Repeat == r.First {
			same++
		}
	}
	switch {
	case len(all) == 0:
		return notRun("nothing was inserted")
	case caught == len(all):
		return holds("the repeat is rejected with error %d", duplicateEntry)
	case caught > 0:
		return limited("the repeat is rejected with error %d under %d of %d settings", duplicateEntry, caught, len(all))
	case same > 0:
		return fails("the statement never raises it, and with clientFoundRows=true the affected rows are the same too; " +
			"a plain INSERT detects the repeat")
	}
	return fails("the statement never raises it; affected rows or a plain INSERT detect the repeat")
}
