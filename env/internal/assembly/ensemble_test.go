package assembly_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/zookeeper"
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

// On a busy machine, two members can elect a leader before the third listens. Behind proxies, that member cannot dial
// those with higher numbers.
func TestStart_LateZooKeeperMember(t *testing.T) {
	for _, late := range []int{1, 2} {
		t.Run(fmt.Sprint("member ", late), func(t *testing.T) {
			elected := filepath.Join(processtest.PublicDir(t), "elected")
			service := *zookeeper.Servers
			const delay = `[ "$2" != %d ] || { until [ -e %q ]; do sleep 0.1; done; sleep 2; }` + "\n"
			service.Script = fmt.Sprintf(delay, late, elected) + service.Script
			service.Ready = func(ctx context.Context, v env.Instance, c env.Ensemble) error {
				if err := zookeeper.Servers.Ready(ctx, v, c); err != nil {
					return err
				}
				return os.WriteFile(elected, nil, 0o600)
			}
			s := processtest.Start(t, env.Spec{NoRedis: true, Network: true, Services: env.Services{&service: 3}})
			if err := checkServices(t, s); err != nil {
				t.Error(err)
			}
		})
	}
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
