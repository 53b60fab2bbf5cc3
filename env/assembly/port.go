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
	portFirst = 20000
	portLast  = 31999
	portTries = 100
)

// A process goes through all ports before it uses one again. Otherwise a stack
// could take the port of another stack's killed server, whose clients and Sentinels
// still connect to it.
var (
	portOrder  = sync.OnceValue(func() []int { return rand.Perm(portLast - portFirst + 1) })
	portsDrawn atomic.Uint64
)

// FreePort returns a loopback port on which nobody listens now. It is random,
// so that two processes that start at the same time rarely choose the same.
func FreePort() (int, error) {
	order := portOrder()
	for range portTries {
		port := portFirst + order[portsDrawn.Add(1)%uint64(len(order))]
		l, err := net.Listen("tcp4", Loopback(port))
		if err != nil {
			continue
		}
		if err := l.Close(); err != nil {
			return 0, fmt.Errorf("probing port %d: %w", port, err)
		}
		return port, nil
	}
	return 0, fmt.Errorf("no free port among %d tried from %d to %d", portTries, portFirst, portLast)
}

// ports gives out the ports of one stack. It gives each port only once, because
// servers do not listen yet when their ports are chosen.
type ports struct {
	draw  func() (int, error) // a port to try; nil means FreePort
	given []int
}

// give returns a Place with ports for a server's clients and for the other
// servers of its service. It sets no files.
func (p *ports) give(name string, service *env.Service) (v env.Place, err error) {
	v.Name = name
	if _, number, numbered := strings.Cut(name, "-"); numbered {
		v.Number, _ = strconv.Atoi(number)
	}
	port, err := p.next()
	if err != nil {
		return v, err
	}
	v.Addr = Loopback(port)
	for service != nil && len(v.Peers) < service.PeerPorts {
		if port, err = p.next(); err != nil {
			return v, err
		}
		v.Peers = append(v.Peers, Loopback(port))
	}
	return v, nil
}

func (p *ports) next() (int, error) {
	draw := p.draw
	if draw == nil {
		draw = FreePort
	}
	for range portTries {
		port, err := draw()
		if err != nil {
			return 0, err
		}
		if !slices.Contains(p.given, port) {
			p.given = append(p.given, port)
			return port, nil
		}
	}
	return 0, fmt.Errorf("%d ports were drawn in a row that the stack has already", portTries)
}

// Loopback returns the loopback address with a port.
func Loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
