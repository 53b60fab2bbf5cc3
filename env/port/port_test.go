package port

import (
	"net"
	"testing"
)

func TestFree_NotReused(t *testing.T) {
	taken := map[string]bool{}
	for range 500 {
		for _, r := range []*Range{Servers, Services} {
			port, err := r.Free()
			if err != nil || taken[port] {
				t.Fatalf("Free() = %s, %v; want a new port", port, err)
			}
			taken[port] = true
		}
	}
}

func TestFree_InUse(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	used := l.Addr().(*net.TCPAddr).Port
	if port, err := newRange(used, used).Free(); err == nil {
		t.Errorf("Free() = %s, which is in use", port)
	}
}
