package proxy_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/proxy"
)

func TestRelay_FlushesBeforeEOF(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	r := startRelay(t, listener.Addr().String())
	r.SetDelay(20*time.Millisecond, 0)
	conn := dial(t, r.Addrs()[0]).conn
	server, err := listener.Accept()
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(server, "bye"); err != nil {
		t.Fatal(err)
	}
	server.Close()
	if got, err := io.ReadAll(conn); err != nil || string(got) != "bye" {
		t.Errorf("got %q, %v; want bye", got, err)
	}
}

// A failed write to a closed server must not drop its in-flight reply.
func TestRelay_HalfClose(t *testing.T) {
	f := newFixture(t)
	client, server := f.connect(t)
	f.sendInFlight(t, server, "bye")
	f.set(t, proxy.State{HoldReplies: true})
	server.Close()
	for range 3 { // the first write triggers a reset
		send(t, client, "hello?")
		f.sync(t)
	}
	f.set(t, proxy.State{})
	expect(t, client, "bye")
}

func TestRelay_SlowReceiver(t *testing.T) {
	r := startRelay(t, startEcho(t))
	r.SetDelay(time.Millisecond, 0)
	conn := dial(t, r.Addrs()[0]).conn
	// Fill the queues and the socket buffers, until a write makes no progress.
	chunk, sent := make([]byte, 1<<20), 0
	for n := len(chunk); n > 0; sent += n {
		if sent > 1<<30 {
			t.Fatalf("sent %d bytes without reading, want backpressure", sent)
		}
		_ = conn.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		n, _ = conn.Write(chunk)
	}
	_ = conn.SetWriteDeadline(time.Now().Add(time.Minute))
	var sending sync.WaitGroup
	sending.Go(func() {
		if _, err := conn.Write(chunk); err != nil {
			t.Error(err)
		}
	})
	want := int64(sent + len(chunk))
	if n, err := io.CopyN(io.Discard, conn, want); err != nil {
		t.Errorf("got %d bytes, %v; want %d", n, err, want)
	}
	sending.Wait()
}

func TestRelay_ServerDown(t *testing.T) {
	server := startLineServer(t)
	gone := server.listener.Addr().String()
	server.listener.Close()
	r := startRelay(t, gone, startLineServer(t).listener.Addr().String())
	if got, err := dial(t, r.Addrs()[0]).roundTrip("one"); err == nil {
		t.Errorf("answered without a server: %q", got)
	}
	dial(t, r.Addrs()[1]).mustEcho(t, "two")
}

// openFiles returns how many files and sockets this process has open.
func openFiles(t *testing.T) int {
	t.Helper()
	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	return len(open)
}

// awaitOpenFiles waits until at most before files are open.
func awaitOpenFiles(t *testing.T, before int) {
	t.Helper()
	envtest.Eventually(t, "descriptors are closed", func() error {
		if n := openFiles(t); n > before {
			return fmt.Errorf("%d are open, want %d", n, before)
		}
		return nil
	})
}

func TestRelay_CloseReleasesDescriptors(t *testing.T) {
	startRelay(t) // skips the test if this system has no relays
	server := startLineServer(t)
	before := openFiles(t)
	for range 10 {
		r, err := proxy.NewRelay(server.listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		c := dial(t, r.Addrs()[0])
		c.mustEcho(t, "one")
		for range 2 {
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		}
		if got, err := c.roundTrip("two"); err == nil {
			t.Errorf("a closed relay forwarded %q", got)
		}
		c.conn.Close()
		if conn, err := net.Dial("tcp", r.Addrs()[0]); err == nil {
			conn.Close()
			t.Error("Dial succeeded after Close")
		}
	}
	awaitOpenFiles(t, before)
}

func TestRelay_NoConnectionLeak(t *testing.T) {
	server := startLineServer(t)
	r := startRelay(t, server.listener.Addr().String())
	before := openFiles(t)
	for range 20 {
		c := dial(t, r.Addrs()[0])
		c.mustEcho(t, "x")
		c.conn.Close()
	}
	awaitOpenFiles(t, before)
}

func TestRelay_CloseDropsInFlightData(t *testing.T) {
	r := startRelay(t, startLineServer(t).listener.Addr().String())
	a := dial(t, r.Addrs()[0])
	a.mustEcho(t, "one")
	r.SetDelay(time.Hour, 0)
	if _, err := io.WriteString(a.conn, "two\n"); err != nil {
		t.Fatal(err)
	}
	if err := r.Close(); err != nil { // hangs on failure
		t.Fatal(err)
	}
	if got, err := a.in.ReadString('\n'); err == nil {
		t.Errorf("got %q, want a read error", got)
	}
}

func TestRelay_Backpressure(t *testing.T) {
	r := startRelay(t, startLineServer(t).listener.Addr().String())
	r.SetDelay(time.Hour, 0)
	conn := dial(t, r.Addrs()[0]).conn
	if err := conn.SetWriteDeadline(time.Now().Add(300 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	// The queue and the sockets' buffers take some of the data.
	const size = 128 << 20
	if n, err := conn.Write(make([]byte, size)); err == nil || n > size/2 {
		t.Errorf("wrote %d bytes, %v, want backpressure", n, err)
	}
}
