package workloads

import (
	"testing"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
)

func TestOpen_Instances(t *testing.T) {
	stack := processtest.Start(t, env.Spec{})
	path, _ := Find("setnx")
	s := Settings{LockSettings: DefaultLockSettings(), Workers: 64, Instances: 3, Pool: 5}
	session, err := path.Open(t.Context(), stack, s)
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	const locks = 300
	before := *session.RoundTrips().Redis
	for range locks {
		if err := lock.Probe(t.Context(), session.Locker, "key"); err != nil {
			t.Fatal(err)
		}
	}
	if trips := *session.RoundTrips().Redis - before; trips != 2*locks || session.PoolSize != 15 {
		t.Errorf("got %d round trips and %d connections, want %d and 15", trips, session.PoolSize, 2*locks)
	}
	for i, instance := range append(session.others, session) {
		if c := instance.redis; c.PoolSize() != 5 || c.RoundTrips() < locks/3 {
			t.Errorf("instance %d: got %d round trips on %d connections, want a third on 5", i, c.RoundTrips(), c.PoolSize())
		}
	}
}

func TestPath_SameLock(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"setnx", "idempotent:key=marker"}: true, {"fencing", "setnx:guard=token"}: true,
		{"setnx", "fencing"}: false, {"setnx", "setnx:pool=1"}: false, {"setnx-wait", "combined"}: false,
	} {
		a, _ := Find(pair[0])
		b, _ := Find(pair[1])
		if got := a.SameLock(b); got != want {
			t.Errorf("%v: SameLock() = %v, want %v", pair, got, want)
		}
	}
}
