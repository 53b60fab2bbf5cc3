package monitor

import (
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

func TestWatchPrimary_WithoutSentinel(t *testing.T) {
	stack := processtest.Start(t, env.Spec{})
	w := WatchPrimary(t.Context(), stack.Redis)
	defer w.Close()
	wantChanges := func(want int) {
		t.Helper()
		if got := w.Changes(t.Context()); len(got) != want {
			t.Errorf("changes = %q, want %d", got, want)
		}
	}
	wantChanges(0)
	envtest.Kill(t, stack, "primary")
	wantChanges(0) // an outage is not yet a failover
	envtest.Restart(t, stack, "primary")
	wantChanges(1)
	wantChanges(0)
}
