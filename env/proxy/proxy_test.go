package proxy_test

import (
	"bufio"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"

	"lockcost/env/proxy/proxytest"
)

// lineServer echoes and records each line.
type lineServer struct {
	listener net.Listener
	mu       sync.Mutex
	received []string
}

func startLineServer(t *testing.T) *lineServer {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := &lineServer{listener: listener}
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			wg.Go(func() { s.handle(conn) })
		}
	})
	t.Cleanup(func() { listener.Close(); wg.Wait() })
	return s
}

func (s *lineServer) handle(conn net.Conn) {
	defer conn.Close()
	lines := bufio.NewScanner(conn)
	for lines.Scan() {
		s.mu.Lock()
		s.received = append(s.received, lines.Text())
		s.mu.Unlock()
		fmt.Fprintln(conn, lines.Text())
	}
}

func (s *lineServer) lines() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.received)
}

// client is a connection that sends one line at a time.
type client struct {
	conn net.Conn
	in   *bufio.Reader
}

func dial(t *testing.T, addr string) *client {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return &client{conn: conn, in: bufio.NewReader(conn)}
}

func (c *client) roundTrip(line string) (string, error) {
	if _, err := fmt.Fprintln(c.conn, line); err != nil {
		return "", err
	}
	reply, err := c.in.ReadString('\n')
	return reply, err
}

func (c *client) mustEcho(t *testing.T, line string) {
	t.Helper()
	if got, err := c.roundTrip(line); err != nil || got != line+"\n" {
		t.Fatalf("sent %q: got %q, %v", line, got, err)
	}
}

func TestProxy_Forwards(t *testing.T) {
	server := startLineServer(t)
	l := proxytest.New(t, server.listener.Addr().String())
	a, b := dial(t, l.Addr()), dial(t, l.Addr())
	a.mustEcho(t, "one")
	b.mustEcho(t, "two")
	a.mustEcho(t, "three")
}

func TestCutReply_RequestExecuted(t *testing.T) {
	server := startLineServer(t)
	l := proxytest.New(t, server.listener.Addr().String())
	a, b := dial(t, l.Addr()), dial(t, l.Addr())
	fired := l.CutReply(3)
	a.mustEcho(t, "one")
	b.mustEcho(t, "two")
	select {
	case <-fired:
		t.Fatal("cut too early")
	default:
	}
	if got, err := a.roundTrip("three"); err == nil {
		t.Fatalf("third reply was delivered: %q", got)
	}
	<-fired
	if want, got := []string{"one", "two", "three"}, server.lines(); !slices.Equal(got, want) {
		t.Errorf("server received %q, want %q", got, want)
	}
	b.mustEcho(t, "four") // the other connection still works
	dial(t, l.Addr()).mustEcho(t, "five")
}

func TestCutRequest_NotExecuted(t *testing.T) {
	server := startLineServer(t)
	l := proxytest.New(t, server.listener.Addr().String())
	a := dial(t, l.Addr())
	a.mustEcho(t, "one")
	fired := l.CutRequest(1)
	if got, err := a.roundTrip("two"); err == nil {
		t.Fatalf("cut request was answered: %q", got)
	}
	<-fired
	dial(t, l.Addr()).mustEcho(t, "three")
	if want, got := []string{"one", "three"}, server.lines(); !slices.Equal(got, want) {
		t.Errorf("server received %q, want %q", got, want)
	}
}

func TestCutReply_Consecutive(t *testing.T) {
	server := startLineServer(t)
	l := proxytest.New(t, server.listener.Addr().String())
	first, second := l.CutReply(1), l.CutReply(1)
	for i, fired := range []<-chan struct{}{first, second} {
		if _, err := dial(t, l.Addr()).roundTrip("x"); err == nil {
			t.Fatalf("reply %d was delivered", i+1)
		}
		<-fired
	}
	dial(t, l.Addr()).mustEcho(t, "y")
}

func TestHeal_CancelsCuts(t *testing.T) {
	server := startLineServer(t)
	l := proxytest.New(t, server.listener.Addr().String())
	fired := l.CutReply(1)
	l.CutRequest(1)
	l.Heal()
	dial(t, l.Addr()).mustEcho(t, "one")
	select {
	case <-fired:
		t.Error("the cut fired after Heal")
	default:
	}
}

func TestProxy_ServerDown(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := proxytest.New(t, listener.Addr().String())
	listener.Close()
	if got, err := dial(t, l.Addr()).roundTrip("one"); err == nil {
		t.Errorf("answered without a server: %q", got)
	}
}

func TestProxy_Close(t *testing.T) {
	server := startLineServer(t)
	l := proxytest.New(t, server.listener.Addr().String())
	a := dial(t, l.Addr())
	a.mustEcho(t, "one")
	l.Close()
	if _, err := a.roundTrip("two"); err == nil {
		t.Error("connection survived Close")
	}
	l.Close() // idempotent
}
