package service

import (
	"context"
	"net"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	psnet "github.com/shirou/gopsutil/v4/net"

	"lockcost/env/spelling"
)

// This file finds the connections to other machines that pass no proxy, and knows which of them the user allows.

// allowVariable is the variable in $LOCKCOST_ENV_FILE that lists the allowed hosts. Its value in the shell does not
// count, because that is meant for another proxy, and often covers a company's whole network.
const allowVariable = "NO_PROXY"

const allowAdvice = `run "echo ` + allowVariable + `=HOST >> $LOCKCOST_ENV_FILE" in --setup`

var hostName = regexp.MustCompile(`^\w[\w.-]*$`)

// allowedHosts returns the other machines to which the commands may connect.
func (s *Deployment) allowedHosts() (allowed []string) {
	if engine, err := url.Parse(os.Getenv("DOCKER_HOST")); err == nil && engine.Hostname() != "" {
		allowed = append(allowed, engine.Hostname())
	}
	return append(allowed, s.listedHosts()...)
}

// visibleHosts returns the hosts whose addresses the commands inherit. Habit puts this machine into such a list, and
// Docker's host may well run the user's own Redis, so neither counts.
func (s *Deployment) visibleHosts() []string {
	return slices.DeleteFunc(s.listedHosts(), thisMachine)
}

// thisMachine reports whether a connection to a host stays on this machine, whatever its network is.
func thisMachine(host string) bool {
	return spelling.Loopback(host) || net.ParseIP(host).IsUnspecified()
}

// listedHosts returns the hosts in allowVariable.
func (s *Deployment) listedHosts() (allowed []string) {
	for host := range strings.SplitSeq(s.shared()[allowVariable], ",") {
		if hostName.MatchString(host) || net.ParseIP(host) != nil {
			allowed = append(allowed, host)
		} else if host != "" {
			s.fail(&OutputError{Usage: true, Message: allowVariable + " in $LOCKCOST_ENV_FILE must list whole host names " +
				"or IP addresses, without ports, and with only a comma between them"})
		}
	}
	return allowed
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

// noteConnections records the open TCP connections that a command has made to other machines.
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
		remote, toItself := net.ParseIP(c.Raddr.IP), c.Raddr.IP == c.Laddr.IP && listens(c.Raddr.Port)
		if remote != nil && !thisMachine(c.Raddr.IP) && !listens(c.Laddr.Port) && !toItself {
			s.direct.add(net.JoinHostPort(remote.String(), strconv.Itoa(int(c.Raddr.Port))))
		}
	}
}

// DirectCalls returns the addresses of other machines to which the service was seen to connect, apart from those that
// the user allows.
func (s *Deployment) DirectCalls() []string {
	for _, in := range []*Instance{s.A, s.B} {
		if in.process.running() && !s.bypassChecked.Load() {
			s.noteConnections(in.process)
		}
	}
	direct := s.direct.sorted()
	if direct == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	for _, host := range s.allowedHosts() {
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
