package replicaset

import (
	"slices"
	"testing"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
)

// On a busy machine, a short lease can end before its notifications are read.
func TestTrack_ReportsExpiryAfterTheWrite(t *testing.T) {
	stack := processtest.Start(t, env.Spec{Replicas: 1})
	var got []string
	s := New(stack, func(k trace.Key) { got = append(got, "expired "+k.Name) }, nil)
	defer s.Close()
	client := envtest.Client(t, stack, stack.Redis.Primary)
	s.Track(stack.Redis.Primary, func() {
		client.Set(t.Context(), "lock", "owner", time.Millisecond)
		for envtest.HasKey(t, stack, stack.Redis.Primary, "lock") {
			time.Sleep(time.Millisecond)
		}
	}, func(changes []trace.Change) {
		for _, c := range changes {
			got = append(got, c.Event+" "+c.Name)
		}
	})
	if want := []string{"set lock", "expired lock"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
