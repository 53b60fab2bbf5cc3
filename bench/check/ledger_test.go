package check

import (
	"slices"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/postgres"
)

func TestReadSchema(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for engine, trigger := range map[*env.ServerKind][]string{
		nil: {
			"CREATE PROCEDURE note() UPDATE orders SET id = 1",
			"CREATE TRIGGER audit AFTER INSERT ON audited FOR EACH ROW CALL note()",
		},
		postgres.Servers: {
			"CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'",
			"CREATE TRIGGER audit AFTER INSERT ON audited FOR EACH ROW EXECUTE FUNCTION note()",
		},
	} {
		dsn := processtest.Start(t, env.Spec{Ledger: true, RelaxedLedger: true, LedgerService: engine}).Ledger
		if err := env.ExecLedger(t.Context(), dsn, append([]string{
			"CREATE TABLE orders (id INT PRIMARY KEY)", "CREATE TABLE audited (id INT REFERENCES orders (id))",
			"CREATE TABLE parent (state INT UNIQUE)",
			"CREATE TABLE child (state INT REFERENCES parent (state) ON UPDATE CASCADE)",
			"CREATE VIEW unpaid AS SELECT id FROM orders",
		}, trigger...)...); err != nil {
			t.Fatal(err)
		}
		s, err := readSchema(t.Context(), dsn)
		slices.Sort(s.Tables)
		slices.Sort(s.Indirect)
		if err != nil || !slices.Equal(s.Tables, []string{"child", "orders"}) ||
			!slices.Equal(s.Indirect, []string{"audited", "note", "parent", "unpaid"}) {
			t.Errorf("got %+v, %v; want child and orders as the only plain tables", s, err)
		}
	}
}
