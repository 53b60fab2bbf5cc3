package assembly

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/proxy"
)

// router is one proxy process with a listener for each route. The types network and delayer are both built on it.
type router struct {
	*proxy.Process // nil before the first start

	stack   *stack
	name    string // for error messages
	options proxy.Options
	routes  map[env.Route]int // index into options.Targets
}

func (s *stack) newRouter(name string, cpus []int) *router {
	return &router{
		stack: s, name: name, routes: map[env.Route]int{},
		options: proxy.Options{CPUs: cpus, Sources: map[int]netip.Addr{}, Redial: map[int]time.Duration{}},
	}
}

// add adds a route to a server. The proxy measures its RTT to the server of the first route that is added.
func (r *router) add(from string, to *server) {
	if len(r.routes) == 0 {
		r.options.Probe = proxy.Probe{Request: []byte("PING\r\n")} // Redis replies even before AUTH
		if to.service != nil {
			r.options.Probe = proxy.Probe{Handshake: to.service.Handshake, Request: to.service.Ping}
		}
	}
	r.addUpstream(env.Route{From: from, To: to.Name}, to.Addr)
}

// addUpstream adds a route to any address.
func (r *router) addUpstream(route env.Route, upstream string) {
	r.routes[route] = len(r.options.Targets)
	r.options.Targets = append(r.options.Targets, upstream)
}

// Address returns the listen address of a route, or "" if there is no such route.
func (r *router) Address(from, to string) string {
	if target, ok := r.routes[env.Route{From: from, To: to}]; ok {
		return r.Addr(target)
	}
	return ""
}

// start starts the proxy process unless it is already running. The stack closes it.
func (r *router) start(ctx context.Context) error {
	if r.Process != nil && r.checkRunning() == nil {
		return nil
	}
	p, err := proxy.Start(ctx, r.options)
	if err != nil {
		return fmt.Errorf("for %s: %w", r.name, err)
	}
	r.stack.mu.Lock()
	defer r.stack.mu.Unlock()
	if r.stack.closed {
		return errors.Join(fmt.Errorf("proxy: %w", errClosed), p.Close())
	}
	r.stack.proxies = append(r.stack.proxies, p)
	r.Process = p
	return nil
}

func (r *router) checkRunning() error {
	if child.Wait(r.Done(), 0) {
		return fmt.Errorf("the proxy for %s (PID %d) has exited", r.name, r.PID)
	}
	return nil
}

// via returns a member's proxies to the other members.
func (r *router) via(from *server, members []*server) map[string][]string {
	all := map[string][]string{}
	for _, to := range members {
		for _, bus := range []bool{false, true} {
			if target, ok := r.routes[env.Route{From: from.Name, To: to.Name, Bus: bus}]; ok {
				all[to.Name] = append(all[to.Name], r.Addr(target))
			}
		}
	}
	return all
}
