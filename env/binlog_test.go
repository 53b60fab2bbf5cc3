package env_test

import (
	"testing"

	"lockcost/env"
	"lockcost/env/process/processtest"
)

// The replies have the columns of MariaDB 10 and of MariaDB 12.3, which adds the GTID position.
func TestBinlogPosition_AnyNumberOfColumns(t *testing.T) {
	db, err := env.OpenLedger(processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: true}).Ledger)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, reply := range []string{"SELECT 'bin.000016', 475, '', ''", "SELECT 'bin.000016', 475, '', '', '0-1-2'"} {
		if file, offset, err := env.ReadBinlogPosition(t.Context(), db, reply); file != "bin.000016" || offset != 475 {
			t.Errorf("%s: got %q, %d, %v", reply, file, offset, err)
		}
	}
}
