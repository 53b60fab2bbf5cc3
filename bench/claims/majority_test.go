package claims

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// slowService is a lock service that restarts slowly.
type slowService struct {
	env.Faults
	restartTime time.Duration
	down        atomic.Bool
}

func (s *slowService) Kill(string) error {
	s.down.Store(true)
	return nil
}

func (s *slowService) Restart(context.Context, string) (env.Node, error) {
	time.Sleep(s.restartTime)
	s.down.Store(false)
	return env.Node{}, nil
}

func (s *slowService) TryLock(context.Context, string, time.Duration) (lock.Lease, error) {
	if s.down.Load() {
		return nil, errors.New("no majority")
	}
	return unlocked{}, nil
}

type unlocked struct{ lock.Lease }

func (unlocked) Unlock(context.Context) error { return nil }

// The restart time does not count against recoveryTimeout.
func TestMajority_SlowRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		service := &slowService{restartTime: recoveryTimeout + 3*time.Second}
		m, err := killTwo(t.Context(), "zookeeper", service, service, func(string) {})
		if err != nil {
			t.Fatal(err)
		}
		if m.RecoveryNS == nil || time.Duration(*m.RecoveryNS) != service.restartTime || m.Granted > 0 {
			t.Errorf("got %+v, want no grant until the restart, and one right after it", m)
		}
	})
}
