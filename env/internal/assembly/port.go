package assembly

import (
	"net"

	"lockcost/env/port"
)

// FreeAddr returns a loopback address with an unused port for a server.
func FreeAddr() (string, error) {
	number, err := port.Servers.Free()
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(loopbackIP, number), nil
}

// freeAddr is replaced by tests that need a port to be in use.
var freeAddr = FreeAddr

const loopbackIP = "127.0.0.1"

func portOf(addr string) string {
	_, number, _ := net.SplitHostPort(addr)
	return number
}
