package envtest

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"lockcost/env"
)

// testServices has the tests that need a majority of servers.
func testServices(t *testing.T, start Start, three, one env.Services) {
	t.Run("leaders", func(t *testing.T) { testLeaderFailure(t, start, three) })
	t.Run("standalone", func(t *testing.T) {
		s := start(t, env.Spec{NoRedis: true, Services: one, MinSession: 400 * time.Millisecond})
		if err := CheckServices(t, s); err != nil {
			t.Error(err)
		}
	})
}

// CheckServices checks the health of all ensemble members.
func CheckServices(t testing.TB, s *env.Stack) error {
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

// Leader returns the name of a service's leader, or "" unless all members outside exclude
// see exactly one.
func Leader(t testing.TB, s *env.Stack, service *env.Service, exclude ...string) (leader string) {
	t.Helper()
	for _, n := range s.Nodes {
		if n.Service != service || slices.Contains(exclude, n.Name) {
			continue
		}
		m, err := service.Status(t.Context(), s.Services[service.Name], n.Addr)
		if err != nil || m.Leader && leader != "" {
			return ""
		}
		if m.Leader {
			leader = n.Name
		}
	}
	return leader
}

// If a leader is killed or paused, another server takes over.
func testLeaderFailure(t *testing.T, start Start, three env.Services) {
	s := start(t, env.Spec{NoRedis: true, Services: three, Durability: env.Relaxed, MinSession: time.Second})
	for service := range three {
		t.Run(service.Name, func(t *testing.T) {
			replaced := func(old string) {
				t.Helper()
				Eventually(t, "new leader elected", func() error {
					if now := Leader(t, s, service, old); now == "" || now == old {
						return fmt.Errorf("leader is %q, was %q", now, old)
					}
					return nil
				})
			}
			paused := Leader(t, s, service)
			if err := s.Faults.Pause(paused); err != nil {
				t.Fatal(err)
			}
			replaced(paused)
			if err := s.Faults.Resume(paused); err != nil {
				t.Fatal(err)
			}
			var killed string
			Eventually(t, "ensemble healthy", func() error {
				if killed = Leader(t, s, service); killed == "" {
					return errors.New("no unique leader")
				}
				return CheckServices(t, s)
			})
			Kill(t, s, killed)
			replaced(killed)
			Restart(t, s, killed)
			if err := CheckServices(t, s); err != nil {
				t.Errorf("right after the restart: %v", err)
			}
		})
	}
}
