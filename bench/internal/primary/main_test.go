package primary_test

import (
	"os"
	"testing"

	"lockcost/bench"
	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(bench.Subprocesses()...)
	os.Exit(m.Run())
}
