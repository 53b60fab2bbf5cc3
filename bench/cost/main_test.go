package cost

import (
	"testing"

	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(append(Subprocesses(), starvedWorker())...)
	m.Run()
}
