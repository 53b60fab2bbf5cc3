package assembly

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"lockcost/env"
)

// Ports are below Linux's ephemeral range. Otherwise an outgoing connection could occupy
// the port on which a killed server must restart.
const (
	minPort      = 20000
	maxPort      = 31999
	portAttempts = 100
)

// A process goes through all ports before it uses one again. Otherwise a stack
// could take the port of another stack's killed server, whose clients and Sentinels
// still connect to it.
var (
	portOrder  = sync.OnceValue(func() []int { return rand.Perm(maxPort - minPort + 1) })
	portCursor atomic.Uint64
)

// FreePort returns an unused loopback port. The order is random, so that concurrent
// processes rarely collide.
func FreePort() (int, error) {
	order := portOrder()
	for range portAttempts {
		port := minPort + order[portCursor.Add(1)%uint64(len(order))]
		l, err := net.Listen("tcp4", Loopback(port))
		if err != nil {
			continue
		}
		if err := l.Close(); err != nil {
			return 0, fmt.Errorf("probing port %d: %w", port, err)
		}
		return port, nil
	}
	return 0, fmt.Errorf("no free port among %d tried from %d to %d", portAttempts, minPort, maxPort)
}

// portAllocator allocates the ports of one stack. It remembers them because they are not
// bound until the servers start.
type portAllocator struct {
	pick      func() (int, error) // a port to try; nil means FreePort
	allocated []int
}

// allocate returns an Instance with its client and peer addresses set.
func (p *portAllocator) allocate(name string, service *env.Service) (srv env.Instance, err error) {
	srv.Name = name
	port, err := p.next()
	if err != nil {
		return srv, err
	}
	srv.Addr = Loopback(port)
	for service != nil && len(srv.Peers) < service.PeerPorts {
		if port, err = p.next(); err != nil {
			return srv, err
		}
		srv.Peers = append(srv.Peers, Loopback(port))
	}
	return srv, nil
}

func (p *portAllocator) next() (int, error) {
	pick := p.pick
	if pick == nil {
		pick = FreePort
	}
	for range portAttempts {
		port, err := pick()
		if err != nil {
			return 0, err
		}
		if !slices.Contains(p.allocated, port) {
			p.allocated = append(p.allocated, port)
			return port, nil
		}
	}
	return 0, fmt.Errorf("no unallocated port after %d attempts", portAttempts)
}

const loopbackIP = "127.0.0.1"

// Loopback returns the loopback address with a port.
func Loopback(port int) string { return net.JoinHostPort(loopbackIP, strconv.Itoa(port)) }

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
