package delay

import (
	"errors"
	"io"
	"net"
	"testing"
	"time"
)

// dial returns a connection with an added RTT to a server that echoes what it reads.
func dial(t *testing.T, rtt time.Duration) net.Conn {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		if server, err := listener.Accept(); err == nil {
			_, _ = io.Copy(server, server)
			server.Close()
		}
	}()
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err == nil {
		conn, err = Writes(conn, rtt)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func TestWrites_AddsTheRTT(t *testing.T) {
	const rtt = 20 * time.Millisecond
	conn := dial(t, rtt)
	for range 2 {
		start := time.Now()
		_, errWrite := conn.Write([]byte("x"))
		_, errRead := conn.Read(make([]byte, 1))
		if err, took := errors.Join(errWrite, errRead), time.Since(start); err != nil || took < rtt {
			t.Errorf("a round trip took %v (%v), want at least %v", took, err, rtt)
		}
	}
}

func TestWrites_CloseEndsTheWait(t *testing.T) {
	conn := dial(t, time.Hour)
	time.AfterFunc(10*time.Millisecond, func() { conn.Close() })
	if _, err := conn.Write([]byte("x")); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want %v", err, net.ErrClosed)
	}
}
