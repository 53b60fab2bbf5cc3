package assembly_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

func TestNetwork_Services(t *testing.T) {
	three := env.Services{etcd.Servers: 3, zookeeper.Servers: 3}
	s := processtest.Start(t, env.Spec{NoRedis: true, RedlockNodes: 1, Services: three, Network: true,
		MinSession: time.Second})
	first := env.Clients[0]
	second := env.Clients[1]
	for _, n := range s.Nodes {
		for _, client := range env.Clients {
			if err := pingNode(t, s, n, s.Network.Address(client, n.Name)); err != nil {
				t.Errorf("%s does not reach %s: %v", client, n.Name, err)
			}
		}
		setRoute(t, s, first, n.Name, env.RouteState{Cut: true})
		if err := pingNode(t, s, n, s.Network.Address(first, n.Name)); err == nil {
			t.Errorf("%s is reachable over a cut route", n.Name)
		}
		if err := pingNode(t, s, n, s.Network.Address(second, n.Name)); err != nil {
			t.Errorf("cutting one client's route to %s affected the other: %v", n.Name, err)
		}
	}
	if at := s.Network.Address(first, "nobody-9"); at != "" {
		t.Errorf("Address(unknown node) = %q, want none", at)
	}
	if err := s.Network.Heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	for service := range three {
		if service.PeerProxy {
			testPeersCut(t, s, service)
		}
	}
	if err := s.Network.Check(t.Context()); err != nil {
		t.Error(err)
	}
}

// testPeersCut cuts all peer routes. Losing the quorum proves that the members use the
// proxies.
func testPeersCut(t *testing.T, s *env.Stack, service *env.ServerKind) {
	for _, n := range s.Nodes {
		if n.Service == service {
			setRoute(t, s, env.Peers, n.Name, env.RouteState{Cut: true})
		}
	}
	envtest.Eventually(t, "no server knows of a leader", func() error {
		for _, n := range s.Nodes {
			if n.Service != service {
				continue
			}
			if m, err := service.Status(t.Context(), env.Access{}, n.Addr); !errors.Is(err, env.ErrNoLeader) {
				return fmt.Errorf("%s: %+v, %v", n.Name, m, err)
			}
		}
		return nil
	})
	if err := s.Network.Heal(t.Context()); err != nil {
		t.Fatal(err)
	}
	envtest.Eventually(t, "quorum restored", func() error { return checkServices(t, s) })
}

// Each kind of server has its own RTT probe.
func TestDelayer_Services(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	envtest.Retry(t, testDelayerServices)
}

func testDelayerServices(t *testing.T, times *envtest.Times) {
	all := env.Services{etcd.Servers: 1, zookeeper.Servers: 1}
	specs := map[string]env.Spec{"redis": {Services: all, RedlockNodes: 1}}
	for service := range all {
		specs[service.Name] = env.Spec{NoRedis: true, Services: env.Services{service: 1}}
	}
	for kind, spec := range specs {
		t.Run(kind, func(t *testing.T) {
			spec.Delays = true
			s := processtest.Start(t, spec)
			setRTT(t, s, 0, testRTT)
			natMap := s.Delayer.NATMap()
			for _, n := range s.Nodes {
				ask := func(at string) time.Duration { return envtest.Median(t, func() error { return pingNode(t, s, n, at) }) }
				baseline := ask(n.Addr)
				delayed := ask(natMap[n.Addr])
				if delayed < testRTT || delayed < 2*baseline {
					times.Errorf("a round trip to %s takes %v with an RTT of %v, and %v without", n.Name, delayed, testRTT, baseline)
				}
			}
			if err := s.Delayer.Set(t.Context(), testRTT, 0); err == nil {
				t.Error("setting a replica RTT without replicas succeeded, want an error")
			}
		})
	}
}

// pingNode sends a request to a node through an address. It takes at least one
// round trip.
func pingNode(t *testing.T, s *env.Stack, n env.Node, addr string) error {
	if n.Service == nil {
		return envtest.Client(t, s, addr).Ping(t.Context()).Err()
	}
	_, err := n.Service.Status(t.Context(), s.Services[n.Service.Name], addr)
	return err
}
