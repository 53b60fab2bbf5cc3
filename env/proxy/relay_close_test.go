package proxy_test

import (
	"cmp"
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
	eachDirection(t, func(t *testing.T, f *fixture, _ direction, from, to *net.TCPConn) {
		f.relay.SetDelay(20 * time.Millisecond)
		send(t, from, "bye")
		from.Close()
		expect(t, to, "bye")
		expectClosed(t, to)
	})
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
	r := startRelay(t, startEcho(t).addr)
	r.SetDelay(time.Millisecond)
	conn := dial(t, r.Addrs()[0])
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

// openFiles returns how many files and sockets this process has open.
func openFiles(t *testing.T) int {
	t.Helper()
	open, err := os.ReadDir("/dev/fd")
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

func TestRelay_ReleasesDescriptors(t *testing.T) {
	server := startEcho(t)
	withoutRelay := openFiles(t)
	r := startRelay(t, server.addr) // closes it again
	withRelay := openFiles(t)
	conn := dial(t, r.Addrs()[0])
	echo(t, conn, "one")
	conn.Close()
	awaitOpenFiles(t, withRelay)

	conn = dial(t, r.Addrs()[0])
	echo(t, conn, "two")
	r.SetDelay(time.Hour)
	send(t, conn, "in flight")
	if err := cmp.Or(r.Close(), envtest.CheckNotListening(r.Addrs()[0])); err != nil {
		t.Error(err)
	}
	expectClosed(t, conn)
	conn.Close()
	awaitOpenFiles(t, withoutRelay)
}
