package service

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync/atomic"
)

// An instance's port is unused until the instance has started, and after each kill. This range lies below the ephemeral
// ports and those of lockcost's servers, so that neither takes the port meanwhile.
const minPort, maxPort = 12000, 19999

// A process takes consecutive ports from a random offset, so that it does not use one twice.
var (
	portOffset = rand.N(maxPort - minPort + 1)
	portsTaken atomic.Int64
)

// freePort returns an unused port for an instance.
func freePort() (string, error) {
	for range 100 {
		port := strconv.Itoa(minPort + (portOffset+int(portsTaken.Add(1)))%(maxPort-minPort+1))
		if l, err := net.Listen("tcp4", "127.0.0.1:"+port); err == nil {
			return port, l.Close()
		}
	}
	return "", fmt.Errorf("no free port for the service from %d to %d", minPort, maxPort)
}
