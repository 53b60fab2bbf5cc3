package cost

import (
	"os"
	"testing"

	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(append(Subprocesses(), starvedWorker())...)
	_ = os.Setenv(RepeatEnv, "off") // tests count on their rounds; those of the repeats turn them on again
	m.Run()
}
