package service

import (
	"context"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	psnet "github.com/shirou/gopsutil/v4/net"

	"lockcost/env/spelling"
)

// This file finds the connections of the service that pass no proxy. The fence lets some through, because it
// knows no hosts, and not every system has one.

// thisMachine reports whether a connection to a host stays on this machine, whatever its network is.
func thisMachine(host string) bool {
	return spelling.Loopback(host) || net.ParseIP(host).IsUnspecified()
}

// watchConnections samples the connections of the service until a request's command exits, or the faults begin. That
// finds a client which closes its connection after each call. A sample is costly, but a request that is too quick to
// get one has hardly called another machine.
func (s *Deployment) watchConnections(request, service *process) {
	const minInterval, maxInterval = 100 * time.Millisecond, time.Second
	for interval := minInterval; ; interval = min(interval*3/2, maxInterval) {
		if time.Sleep(interval); s.bypassChecked.Load() || !request.running() || !service.running() {
			return
		}
		s.noteConnections(service)
	}
}

// noteConnections records the open TCP connections that a command has made to anything but itself and lockcost.
func (s *Deployment) noteConnections(p *process) {
	var all []psnet.ConnectionStat
	for part := range p.parts() {
		connections, _ := psnet.ConnectionsPidWithoutUids("tcp", part.Pid) // it may have exited
		all = append(all, connections...)
	}
	listens := func(port uint32) bool {
		return slices.ContainsFunc(all, func(c psnet.ConnectionStat) bool {
			return c.Status == "LISTEN" && c.Laddr.Port == port
		})
	}
	for _, c := range all {
		remote, port := net.ParseIP(c.Raddr.IP), strconv.Itoa(int(c.Raddr.Port))
		toItself := (c.Raddr.IP == c.Laddr.IP || thisMachine(c.Raddr.IP)) && listens(c.Raddr.Port) ||
			slices.ContainsFunc(all, func(end psnet.ConnectionStat) bool { return end.Laddr == c.Raddr })
		switch {
		case remote == nil || c.Raddr.Port == 0 || listens(c.Laddr.Port) || toItself:
		case !thisMachine(c.Raddr.IP):
			if !s.bypassChecked.Load() {
				s.direct.add(net.JoinHostPort(remote.String(), port))
			}
		case !slices.Contains(s.ownPorts(), port):
			s.localPorts.add(int(c.Raddr.Port))
		}
	}
}

// noteInstances records the connections of the instances that are running.
func (s *Deployment) noteInstances() {
	for _, in := range []*Instance{s.A, s.B} {
		if in.process.running() {
			s.noteConnections(in.process)
		}
	}
}

// ownPorts returns the ports of the instances and of the proxies. That of a stub is not among them, because lockcost
// counts no payment that goes straight there.
func (s *Deployment) ownPorts() []string {
	ports := []string{s.A.port, s.B.port}
	for _, n := range s.networks {
		ports = append(ports, n.ports()...)
	}
	return ports
}

// LocalPorts returns the ports on this machine to which the service was seen to connect, apart from its own and
// lockcost's.
func (s *Deployment) LocalPorts() []int {
	s.noteInstances()
	return s.localPorts.sorted()
}

// DirectCalls returns the addresses of other machines to which the service was seen to connect, apart from those that
// the user allows.
func (s *Deployment) DirectCalls() []string {
	if !s.bypassChecked.Load() {
		s.noteInstances()
	}
	direct := s.direct.sorted()
	if direct == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	for _, host := range s.allowed.hosts {
		ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", host) // a host without an address allows nothing
		direct = slices.DeleteFunc(direct, func(address string) bool {
			ip, _, _ := net.SplitHostPort(address)
			return slices.ContainsFunc(ips, net.ParseIP(ip).Equal)
		})
	}
	return direct
}

// RefuseBypass returns an error if there are DirectCalls. It is for the moment before the first fault, which would
// repeat such calls, and it ends the watch for them.
func (s *Deployment) RefuseBypass() error {
	direct := s.DirectCalls()
	s.bypassChecked.Store(true)
	if len(direct) == 0 {
		return nil
	}
	return &OutputError{Message: "no fault was tried, because " + describeBypass(direct)}
}

func describeBypass(direct []string) string {
	return "the service has bypassed lockcost's proxies, and has connected to " + strings.Join(direct, ", ") +
		" itself. Give it lockcost's addresses, and have its clients use $HTTP_PROXY and $HTTPS_PROXY. If that host may " +
		"get repeated calls, " + allowAdvice
}
