package env

import (
	"net"
	"slices"
)

// SharesDriverCPUs reports whether a server may use the driver's CPUs: it runs on this
// machine and is not pinned.
func (s *Stack) SharesDriverCPUs() bool {
	return len(s.Pinned) == 0 && slices.ContainsFunc(s.Nodes, func(n Node) bool { return isLocal(n.Addr) })
}

// isLocal reports whether an address belongs to this machine.
func isLocal(addr string) bool {
	host, _, err := net.SplitHostPort(addr)
	if err != nil {
		return false
	}
	ips, err := net.LookupIP(host)
	if err != nil {
		return false
	}
	local, err := net.InterfaceAddrs()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(ips, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(local, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.Equal(ip)
		})
	})
}
