package workloads

import (
	"os"
	"testing"
)

func TestMain(m *testing.M) {
	_ = os.Setenv("RUEIDISLOCK_TRY_NEXT_AFTER", "10s") // a busy machine can stall for longer than its default
	m.Run()
}
