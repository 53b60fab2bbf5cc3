package assembly

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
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

// FreeAddr returns a loopback address with an unused port. The order is random, so that
// concurrent processes rarely collide.
func FreeAddr() (string, error) {
	order := portOrder()
	for range portAttempts {
		port := minPort + order[portCursor.Add(1)%uint64(len(order))]
		l, err := net.Listen("tcp4", net.JoinHostPort(loopbackIP, strconv.Itoa(port)))
		if err != nil {
			continue
		}
		return l.Addr().String(), l.Close()
	}
	return "", fmt.Errorf("no free port among %d tried from %d to %d", portAttempts, minPort, maxPort)
}

// freeAddr is replaced by tests that need a port to be in use.
var freeAddr = FreeAddr

const loopbackIP = "127.0.0.1"

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
