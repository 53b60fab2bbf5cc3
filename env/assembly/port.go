package assembly

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"lockcost/env"
)

// Ports are below 32768, where Linux's range for outgoing connections begins.
// Otherwise a client's connection could occupy the port of a killed server,
// which must restart on the same port.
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

// FreePort returns a loopback port on which nobody listens now. It is random,
// so that two processes that start at the same time rarely choose the same.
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

// portAllocator gives out the ports of one stack. It gives each port only once, because
// servers do not listen yet when their ports are chosen.
type portAllocator struct {
	pick      func() (int, error) // a port to try; nil means FreePort
	allocated []int
}

// allocate returns a Place with ports for a server's clients and for the other
// servers of its service. It sets no files.
func (p *portAllocator) allocate(name string, service *env.Service) (srv env.Instance, err error) {
	srv.Name = name
	if _, number, numbered := strings.Cut(name, "-"); numbered {
		srv.Number, _ = strconv.Atoi(number)
	}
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
	return 0, fmt.Errorf("%d ports were drawn in a row that the stack has already", portAttempts)
}

// Loopback returns the loopback address with a port.
func Loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
