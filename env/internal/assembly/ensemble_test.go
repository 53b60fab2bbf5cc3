package assembly_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
)

func TestBackend_LeaderFailure(t *testing.T) {
	forEachBackend(t, func(t *testing.T, start starter) {
		envtest.Weekly(t, "container")
		testLeaderFailure(t, start)
	})
}

func TestBackend_StandaloneServices(t *testing.T) {
	envtest.Long(t)
	forEachBackend(t, func(t *testing.T, start starter) {
		s := start(t, env.Spec{NoRedis: true, Services: lockServices(t, 1), MinSession: 400 * time.Millisecond})
		if err := checkServices(t, s); err != nil {
			t.Error(err)
		}
	})
}

// checkServices checks the health of all ensemble members.
func checkServices(t testing.TB, s *env.Stack) error {
	t.Helper()
	var errs []error
	for _, n := range s.Nodes {
		if n.Service == nil {
			continue
		}
		_, err := n.Service.Status(t.Context(), s.Services[n.Service.Name], n.Addr)
		if err == nil {
			err = n.Service.Health(t.Context(), s.Services[n.Service.Name], n.Addr)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", n.Name, err))
		}
	}
	return errors.Join(errs...)
}

// If a leader is killed or paused, another server takes over.
func testLeaderFailure(t *testing.T, start starter) {
	envtest.Long(t)
	three := lockServices(t, 3)
	s := start(t, env.Spec{NoRedis: true, Services: three, Durability: env.Relaxed, MinSession: time.Second})
	for service := range three {
		t.Run(service.Name, func(t *testing.T) {
			replaced := func(old string) {
				t.Helper()
				envtest.Eventually(t, "new leader elected", func() error {
					if now := envtest.Leader(t, s, service, old); now == "" || now == old {
						return fmt.Errorf("leader is %q, was %q", now, old)
					}
					return nil
				})
			}
			paused := envtest.Leader(t, s, service)
			if err := s.Faults.Pause(paused); err != nil {
				t.Fatal(err)
			}
			replaced(paused)
			if err := s.Faults.Resume(paused); err != nil {
				t.Fatal(err)
			}
			var killed string
			envtest.Eventually(t, "ensemble healthy", func() error {
				killed = envtest.Leader(t, s, service)
				if killed == "" {
					return errors.New("no unique leader")
				}
				return checkServices(t, s)
			})
			envtest.Kill(t, s, killed)
			replaced(killed)
			envtest.Restart(t, s, killed)
			if err := checkServices(t, s); err != nil {
				t.Errorf("right after the restart: %v", err)
			}
		})
	}
}
