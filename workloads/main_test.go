package workloads

import (
	"os"
	"testing"

	"lockcost/env/reexec"
	"lockcost/workloads/provider"
)

func TestMain(m *testing.M) {
	reexec.Main(provider.Worker())
	_ = os.Setenv("RUEIDISLOCK_TRY_NEXT_AFTER", "10s") // a busy machine can stall for longer than its default
	m.Run()
}
