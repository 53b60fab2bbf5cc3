package env

import (
	"net"
	"testing"
)

func TestStack_SharesDriverCPUs(t *testing.T) {
	at := func(addrs ...string) *Stack {
		s := &Stack{}
		for _, a := range addrs {
			s.Nodes = append(s.Nodes, Node{Addr: a})
		}
		return s
	}
	local, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range local {
		host, _, err := net.ParseCIDR(a.String())
		if err == nil && !at("192.0.2.1:6379", net.JoinHostPort(host.String(), "6379")).SharesDriverCPUs() {
			t.Errorf("server at local address %s: got false, want true", a)
		}
	}
	if !at("localhost:6379").SharesDriverCPUs() {
		t.Error("server at localhost: got false, want true")
	}
	if at("192.0.2.1:6379").SharesDriverCPUs() {
		t.Error("remote server: got true, want false")
	}
	pinned := at("localhost:6379")
	pinned.Pinned = []int{1}
	if pinned.SharesDriverCPUs() {
		t.Error("pinned server: got true, want false")
	}
}
