package cost

import (
	"os"
	"testing"

	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(append(Subprocesses(), starvedWorker())...)
	_ = os.Setenv(NoiseFilterEnv, "off") // parallel tests disturb each other; those of the noise turn it on again
	m.Run()
}
