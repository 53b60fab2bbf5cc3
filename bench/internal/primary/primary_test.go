package primary

import (
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
)

// Clients stay with an old primary that stalls for less than their timeout, so the split
// brain goes on.
func TestObserver_StalledPrimaryIsNotDemoted(t *testing.T) {
	stack := processtest.Start(t, env.Spec{})
	m, err := Observe(t.Context(), stack.Redis, time.Now(), envtest.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	shard := m.shards[0]
	shard.former[0] = shard.current
	m.changes = make([]results.PrimaryChange, 1)

	admin := envtest.Client(t, stack, stack.Redis.Primary)
	if err := admin.ClientPause(t.Context(), requestTimeout+500*time.Millisecond).Err(); err != nil {
		t.Fatal(err)
	}
	shard.observeFormer(t.Context())
	if m.Changes()[0].DemotedNS != 0 {
		t.Error("a stalled primary counts as demoted")
	}
	envtest.Kill(t, stack, "primary")
	shard.observeFormer(t.Context())
	if m.Changes()[0].DemotedNS == 0 {
		t.Error("a dead primary does not count as demoted")
	}
}

// Each Sentinel announces a switch, so one may be heard twice. A switch back is a new one.
func TestObserver_SwitchBack(t *testing.T) {
	first, second := processtest.Redis(t), processtest.Redis(t)
	m, err := Observe(t.Context(), env.Redis{Primary: first}, time.Now(), envtest.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	for _, s := range [][2]string{{first, second}, {first, second}, {second, first}, {second, first}} {
		m.shards[0].switched(t.Context(), s[0], s[1])
	}
	if changes := m.Changes(); len(changes) != 2 || changes[1].To.Addr != first {
		t.Errorf("changes = %+v, want one to %s and one back", changes, second)
	}
}
