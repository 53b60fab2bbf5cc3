package service

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	psnet "github.com/shirou/gopsutil/v4/net"
)

// This file reads --allow, in which the user names the other servers that the commands may reach.

// allPorts is the entry that removes the fence. Other hosts must still be named.
const allPorts = "all-ports"

const allowAdvice = "name it in --allow, as HOST:PORT"

// allowance is what the entries of Description.Allow permit.
type allowance struct {
	hosts    []string
	ports    []uint16
	local    []uint16 // those of the ports that were named for this machine
	sockets  []string
	unfenced bool
}

var hostName = regexp.MustCompile(`^\w[\w.-]*$`)

// allowance parses Allow. The commands reach the providers only through lockcost, so those cannot be allowed.
func (d Description) allowance(getenv func(string) string) (a allowance, _ error) {
	for i, entry := range d.Allow {
		if err := a.add(entry); err != nil {
			return a, fmt.Errorf("--allow, item %d: %w", i+1, err)
		}
	}
	if engine := remoteEngine(getenv); engine != "" {
		a.hosts = append(a.hosts, engine)
	}
	for _, host := range a.hosts {
		if provider := coveredHost(host, d.Provider.Hosts()); provider != "" {
			return a, fmt.Errorf("--allow and $DOCKER_HOST cannot allow %s, because the calls to %s would then go to the "+
				"real host, and not to its simulation or stub", host, provider)
		}
	}
	return a, nil
}

// add does not quote a wrong entry, because a URL may have a password.
func (a *allowance) add(entry string) error {
	switch {
	case strings.EqualFold(entry, allPorts):
		a.unfenced = true
		return nil
	case filepath.IsAbs(entry):
		a.sockets = append(a.sockets, entry)
		info, err := os.Stat(entry)
		if err == nil && info.Mode().Type() != os.ModeSocket {
			return fmt.Errorf("%s is no socket", entry)
		}
		return err
	}
	host, number, _ := net.SplitHostPort(entry) // both are empty after an error
	port, ok := parsePort(number)
	if !ok || !hostName.MatchString(host) && net.ParseIP(host) == nil {
		return fmt.Errorf("want a host with its port, such as localhost:9200, the absolute path of a Unix socket, or %s",
			allPorts)
	}
	a.hosts, a.ports = append(a.hosts, host), append(a.ports, port)
	if thisMachine(host) {
		a.local = append(a.local, port)
	}
	return nil
}

// checkAgainst returns an error if the port of another host would also open a server of this machine.
func (a allowance) checkAgainst(listeners []psnet.Addr) error {
	for _, l := range listeners {
		if port := uint16(l.Port); thisMachine(l.IP) && slices.Contains(a.ports, port) && !slices.Contains(a.local, port) {
			return &OutputError{Usage: true, Message: fmt.Sprintf("--allow would also open port %d on this machine, where "+
				"a server is listening. Stop that server, or allow localhost:%[1]d too", port)}
		}
	}
	return nil
}

func parsePort(number string) (port uint16, ok bool) {
	n, err := strconv.ParseUint(number, 10, 16)
	return uint16(n), err == nil && n > 0
}

// coveredHost returns one of the hosts that a client would call without a proxy if NO_PROXY had the entry, or "". Most
// clients apply a name to its subdomains too, and some, such as wget, to every name that ends with it.
func coveredHost(entry string, hosts []string) string {
	canonical := func(name string) string { return strings.TrimSuffix(strings.ToLower(name), ".") }
	i := slices.IndexFunc(hosts, func(host string) bool {
		if ip := net.ParseIP(entry); ip != nil {
			return ip.Equal(net.ParseIP(host))
		}
		return strings.HasSuffix(canonical(host), canonical(entry))
	})
	if i < 0 {
		return ""
	}
	return hosts[i]
}
