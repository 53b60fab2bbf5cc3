package sweep

import (
	"testing"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/cost/testbed"
)

func TestMain(m *testing.M) { costtest.Main(m, testbed.Subprocesses()...) }
