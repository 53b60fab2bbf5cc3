package workloads

import (
	"errors"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
)

// Every path opens on the stack that Needs describes, excludes a second holder, and waits
// for the lock if there is an acquire timeout.
func TestPath_Acquire(t *testing.T) {
	settings := Settings{
		Prefix: "lockcost:every:", Workers: 4, Nodes: map[string]int{RedlockNodes.Name: 3},
		LockSettings: LockSettings{
			OpTimeout: 10 * time.Second, TTL: 10 * time.Second, WaitReplicas: 1, WaitTimeout: 5 * time.Second,
		},
	}
	specs := []string{
		"null", "ping", "setnx", "setnx:form=script", "watchdog", "watchdog:notify=yes",
		"setnx-wait", "setnx-wait:round-trips=2",
		"redlock",
	}
	if !envtest.Short(t) {
		specs = append(specs, "etcd", "zookeeper", "postgres-advisory")
	}
	need := env.Spec{NoRedis: true}
	for _, spec := range specs {
		need = need.Merge(mustFind(t, spec).Needs(settings))
	}
	stack := processtest.Start(t, need)
	for _, spec := range specs {
		t.Run(spec, func(t *testing.T) { testAcquire(t, mustFind(t, spec), stack, settings) })
	}
}

func mustFind(t *testing.T, spec string) Path {
	t.Helper()
	p, err := Find(spec)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func testAcquire(t *testing.T, p Path, stack *env.Stack, s Settings) {
	singleWorker := s
	singleWorker.Workers = 1
	mustOpen(t, p, stack, singleWorker)
	session := mustOpen(t, p, stack, s)
	if err := p.Check(t.Context(), session, s); err != nil {
		t.Fatal(err)
	}
	key := s.Prefix + p.Label()
	lease, err := session.Locker.TryLock(t.Context(), key, s.TTL)
	if err != nil {
		t.Fatal(err)
	}
	if p.Control {
		return
	}
	if _, err := session.Locker.TryLock(t.Context(), key, s.TTL); !errors.Is(err, lock.ErrHeld) {
		t.Errorf("TryLock on a held lock = %v, want ErrHeld", err)
	}
	if p.Name == "rueidislock" { // its waiter can miss the release; see testBlocking
		if err := lease.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		return
	}
	s.AcquireTimeout = 5 * time.Second
	waiter := mustOpen(t, p, stack, s)
	waited := make(chan error, 1)
	go func() {
		second, err := waiter.Locker.TryLock(t.Context(), key, s.TTL)
		if err == nil {
			err = second.Unlock(t.Context())
		}
		waited <- err
	}()
	time.Sleep(50 * time.Millisecond) // lets the waiter contend; the test also holds if it is late
	if err := lease.Unlock(t.Context()); err != nil {
		t.Error(err)
	}
	if err := <-waited; err != nil {
		t.Errorf("waiter: got %v, want the lock", err)
	}
}

func mustOpen(t *testing.T, p Path, stack *env.Stack, s Settings) *Session {
	t.Helper()
	session, err := p.Open(t.Context(), stack, s)
	if errors.Is(err, clients.ErrNotInstalled) {
		envtest.Missing(t, err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := session.Close(); err != nil {
			t.Error(err)
		}
	})
	return session
}
