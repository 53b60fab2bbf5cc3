package testbed

import (
	"testing"

	"lockcost/bench/cost/internal/costtest"
)

func TestMain(m *testing.M) { costtest.Main(m, append(Subprocesses(), starvedWorker())...) }
