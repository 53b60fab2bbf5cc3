// Package proxy stands between one instance of a service and its servers, and splits their traffic into steps.
//
// A connection has at most one step in progress. Commands that a client has pipelined therefore reach the server one
// by one, which a client cannot tell from a slow server. No latency is measured here; env/proxy is made for that.
package proxy

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/bench/check/internal/trace"
)

// Interceptor observes and steers the steps of one instance. Its methods are called concurrently.
type Interceptor interface {
	// Accept is called for each new connection. If it returns false, the connection is closed.
	Accept(trace.Server) bool
	// Intercept is called before a step is sent to its server, and holds the step for as long as it blocks. If it
	// returns nil, the step is not sent and its connection is closed. Otherwise the step is sent even if its client
	// has given up in the meantime.
	Intercept(trace.Step) Exchange
	// Fail reports that a client has sent something that ends the search, such as another protocol.
	Fail(error)
}

// Exchange is a step in progress. Its methods are called once each, in order.
type Exchange interface {
	// Executed receives the reply, and must not block.
	Executed(trace.Reply)
	// Deliver holds the reply for as long as it blocks. If it returns false, the connection is closed instead.
	Deliver() bool
}

// Pass is an Exchange that delivers the reply at once.
type Pass struct{}

// Executed implements Exchange.
func (Pass) Executed(trace.Reply) {}

// Deliver implements Exchange.
func (Pass) Deliver() bool { return true }

// Reject is an Exchange whose step fails with an error instead of running, while its connection stays open. If the
// protocol does not allow that, or if the statement is not a write and so has no such errors, the connection is closed.
type Reject struct{ Pass }

// codec understands a wire protocol, and keeps the state of one connection. The methods that read run in goroutines
// of their own, so they must not use that state.
type codec interface {
	readRequest(*bufio.Reader) (frame []byte, err error)
	readReply(*bufio.Reader) (frame []byte, err error)
	request(frame []byte) (request, error)
	// reject returns a request that fails in place of the latest one, or false if there is none.
	reject() (request, bool)
	// reply returns the data for the client, and a Reply if the frame ends the reply to an awaited request.
	reply(frame []byte) ([]byte, *trace.Reply)
}

// request says what to do with a frame from the client.
type request struct {
	data    []byte      // for the server; empty if more frames are needed
	answer  []byte      // for the client, if the proxy answers by itself
	awaited bool        // the server will reply
	step    *trace.Step // nil for housekeeping, such as a login
	tracked bool        // it is a Redis command that returns at once
}

// errProtocol is the error of a codec for data that is not in its protocol.
var errProtocol = errors.New("unknown protocol")

// Proxy is a proxy for Redis or for a database, on a port of the loopback interface.
type Proxy struct {
	listener    net.Listener
	server      trace.Server // "" for a Sentinel
	protocol    string       // completes "the service does not speak"
	newCodec    func() codec
	interceptor Interceptor
	track       Tracker

	mu       sync.Mutex
	upstream string
	clients  map[int64]net.Conn // by trace.Step.Connection
}

func (p *Proxy) start() (_ *Proxy, err error) {
	if p.listener, err = net.Listen("tcp4", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	p.clients = map[int64]net.Conn{}
	go func() {
		for {
			client, err := p.listener.Accept()
			if err != nil {
				return
			}
			go p.serve(client)
		}
	}()
	return p, nil
}

// Addr returns the proxy's host:port.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Connections returns how many connections are open.
func (p *Proxy) Connections() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.clients)
}

// Redirect closes the open connections, and forwards new ones to another address.
func (p *Proxy) Redirect(upstream string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.upstream = upstream
	for _, client := range p.clients {
		_ = client.Close()
	}
}

// Disconnect closes the connection of a step, and reports whether that was open at this proxy.
func (p *Proxy) Disconnect(step trace.Step) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	client := p.clients[step.Connection]
	return client != nil && client.Close() == nil
}

// Close stops the proxy and closes its connections.
func (p *Proxy) Close() {
	_ = p.listener.Close()
	p.Redirect("")
}

func (p *Proxy) serve(client net.Conn) {
	p.mu.Lock()
	s := &session{proxy: p, codec: p.newCodec(), client: client, upstream: p.upstream, id: sessions.Add(1)}
	p.clients[s.id] = client
	p.mu.Unlock()
	if p.interceptor.Accept(p.server) {
		p.check(s.run())
	}
	_ = client.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.clients, s.id)
}

// check reports a protocol error. All other errors only mean that a connection has ended.
func (p *Proxy) check(err error) {
	if errors.Is(err, errProtocol) {
		p.interceptor.Fail(fmt.Errorf("the service does not speak %s", p.protocol))
	}
}

// sessions counts the connections through all proxies.
var sessions atomic.Int64

// session is one connection through a Proxy.
type session struct {
	id             int64
	proxy          *Proxy
	codec          codec
	upstream       string
	client, server net.Conn
	replies        <-chan []byte
	clientGone     <-chan struct{}
}

var errClosed = errors.New("the connection is closed")

func (s *session) run() (err error) {
	if s.server, err = net.Dial("tcp", s.upstream); err != nil {
		return err
	}
	defer s.server.Close()
	done := make(chan struct{})
	defer close(done)
	var requests <-chan []byte
	requests, s.clientGone = s.frames(s.client, s.codec.readRequest, done)
	s.replies, _ = s.frames(s.server, s.codec.readReply, done)
	for err == nil {
		select {
		case frame, ok := <-requests:
			if !ok {
				return errClosed
			}
			err = s.forward(frame)
		case frame, ok := <-s.replies:
			if !ok {
				return errClosed
			}
			data, _ := s.codec.reply(frame)
			_, err = s.client.Write(data)
		}
	}
	return err
}

// frames reads ahead from a connection, so that its end is noticed while a step is in progress. Like Redis, it sets no
// limit, because a client may write a whole pipeline before it reads any reply.
func (s *session) frames(
	conn net.Conn, read func(*bufio.Reader) ([]byte, error), done <-chan struct{},
) (_ <-chan []byte, ended <-chan struct{}) {
	in, out, end := make(chan []byte), make(chan []byte), make(chan struct{})
	go func() {
		defer close(end)
		for r := bufio.NewReader(conn); ; {
			frame, err := read(r)
			if err != nil {
				s.proxy.check(err)
				return
			}
			select {
			case in <- frame:
			case <-done:
				return
			}
		}
	}()
	go relay(in, out, end, done)
	return out, end
}

// relay queues frames from in for out. It closes out when ended is closed and the queue is empty.
func relay(in <-chan []byte, out chan<- []byte, ended, done <-chan struct{}) {
	defer close(out)
	for queue := [][]byte(nil); ended != nil || len(queue) > 0; {
		var ready chan<- []byte
		var next []byte
		if len(queue) > 0 {
			ready, next = out, queue[0]
		}
		select {
		case frame := <-in:
			queue = append(queue, frame)
		case ready <- next:
			queue = queue[1:]
		case <-ended:
			ended = nil
		case <-done:
			return
		}
	}
}

// forward handles a frame from the client, up to the delivery of its reply.
func (s *session) forward(frame []byte) error {
	r, err := s.codec.request(frame)
	switch {
	case err != nil:
		return err
	case r.answer != nil:
		_, err = s.client.Write(r.answer)
		return err
	case !r.awaited:
		_, err = s.server.Write(r.data)
		return err
	}
	var exchange Exchange = Pass{}
	if r.step != nil {
		r.step.Connection = s.id
		if exchange = s.proxy.interceptor.Intercept(*r.step); exchange == nil {
			return errClosed
		}
	}
	if _, rejected := exchange.(Reject); rejected {
		return s.reject(*r.step)
	}
	var data []byte
	var reply trace.Reply
	execute := func() { data, reply, err = s.roundTrip(r) }
	record := func(changes []trace.Change) {
		reply.Changes = changes
		exchange.Executed(reply)
	}
	if r.tracked {
		s.proxy.track(s.upstream, execute, record)
	} else {
		execute()
		record(nil)
	}
	if !exchange.Deliver() || err != nil {
		return errClosed
	}
	_, err = s.client.Write(data)
	return err
}

// reject answers a step with an error.
func (s *session) reject(step trace.Step) (err error) {
	r, possible := s.codec.reject()
	if !possible || step.Kind != trace.Write {
		return errClosed
	}
	if r.awaited {
		reply, _, err := s.roundTrip(r)
		if err != nil {
			return err
		}
		if r.answer == nil {
			r.answer = reply
		}
	}
	_, err = s.client.Write(r.answer)
	return err
}

// rejection is the message of the error with which a step is rejected.
const rejection = "lockcost has made this step fail"

// roundTrip sends a request, and collects its reply without passing any of it on.
func (s *session) roundTrip(r request) (data []byte, _ trace.Reply, _ error) {
	closed := trace.Reply{Error: errClosed.Error()}
	if _, err := s.server.Write(r.data); err != nil {
		return nil, closed, err
	}
	// The step of a client that has gone may still take effect, so its reply is worth a moment. But a dead worker must
	// not take another job from its queue.
	grace := time.Second
	if r.step != nil && r.step.Blocking {
		grace = 0
	}
	var giveUp <-chan time.Time
	for gone := s.clientGone; ; {
		select {
		case frame, ok := <-s.replies:
			if !ok {
				return nil, closed, errClosed
			}
			part, reply := s.codec.reply(frame)
			if data = append(data, part...); reply != nil {
				return data, *reply, nil
			}
		case <-gone:
			gone, giveUp = nil, time.After(grace)
		case <-giveUp:
			return nil, closed, errClosed
		}
	}
}
