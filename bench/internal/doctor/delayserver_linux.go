package doctor

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"runtime"
	"runtime/debug"
	"sync"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"lockcost/env/timer"
	"lockcost/results/hlog"
)

const delayServerSupported = true

// pollingTime is how long the server busy-polls after a request. It is much longer than
// the interval between requests.
const pollingTime = 10 * time.Millisecond

var (
	pingRequest = []byte("ping\r\n") // the end of a RESP-encoded PING
	pongReply   = []byte("+PONG\r\n")
	errorReply  = []byte("-ERR only PING is supported\r\n") // for the client's initial HELLO
)

// delayLoop is the server's single-threaded event loop. It never blocks while a reply is
// pending.
type delayLoop struct {
	clock     *timer.Clock
	poll      int
	listeners []net.Listener
	ports     map[int32]int  // index of the delay, by the descriptor of a listener or connection
	listening map[int32]bool // the descriptors of listeners
	delays    []time.Duration
	queues    [][]pendingReply // by delay, ordered by deadline

	mu            sync.Mutex
	lagHistograms []*hlog.Histogram // by delay
}

type pendingReply struct {
	fd       int
	deadline time.Duration
}

func newDelayLoop(delays []time.Duration) (*delayLoop, error) {
	debug.SetGCPercent(-1)
	poll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll_create: %w", err)
	}
	s := &delayLoop{clock: timer.NewClock(), poll: poll, delays: delays, ports: map[int32]int{},
		listening: map[int32]bool{}, queues: make([][]pendingReply, len(delays))}
	for i := range delays {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		s.listeners = append(s.listeners, l)
		s.lagHistograms = append(s.lagHistograms, hlog.NewHistogram())
		raw, err := l.(*net.TCPListener).SyscallConn()
		if err != nil {
			return nil, err
		}
		var watchErr error
		if err := raw.Control(func(fd uintptr) {
			s.listening[int32(fd)] = true
			watchErr = s.watch(int(fd), i)
		}); err != nil || watchErr != nil {
			return nil, errors.Join(err, watchErr)
		}
	}
	return s, nil
}

func (s *delayLoop) addrs() []string {
	var addrs []string
	for _, l := range s.listeners {
		addrs = append(addrs, l.Addr().String())
	}
	return addrs
}

func (s *delayLoop) watch(fd, delay int) error {
	s.ports[int32(fd)] = delay
	return unix.EpollCtl(s.poll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

// lags returns the reply lag for each delay.
func (s *delayLoop) lags() []replyLag {
	s.mu.Lock()
	defer s.mu.Unlock()
	var late []replyLag
	for _, h := range s.lagHistograms {
		late = append(late, replyLag{h.Quantile(0.5), h.Quantile(0.9)})
	}
	return late
}

// serve never returns.
func (s *delayLoop) serve() {
	runtime.LockOSThread()
	events := make([]unix.EpollEvent, 64)
	last := s.clock.Now()
	for {
		n := 0
		if s.clock.Now()-last > pollingTime {
			n, _ = unix.EpollWait(s.poll, events, -1) // can only fail with EINTR
		} else {
			n = pollEvents(s.poll, events)
		}
		for _, e := range events[:max(n, 0)] {
			last = s.clock.Now()
			s.handle(e.Fd, last)
		}
		if s.flushReplies() {
			last = s.clock.Now()
		}
	}
}

// pollEvents is a non-blocking epoll_wait. The raw system call keeps the runtime's sysmon
// thread from waking up.
func pollEvents(poll int, events []unix.EpollEvent) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(poll), uintptr(unsafe.Pointer(&events[0])),
		uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// handle accepts a connection or reads a request.
func (s *delayLoop) handle(fd int32, now time.Duration) {
	delay := s.ports[fd]
	if s.listening[fd] {
		conn, _, err := unix.Accept4(int(fd), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		if err == nil {
			_ = unix.SetsockoptInt(conn, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
			_ = s.watch(conn, delay)
		}
		return
	}
	var buffer [512]byte
	n, err := unix.Read(int(fd), buffer[:])
	if errors.Is(err, unix.EAGAIN) {
		return
	}
	if err != nil || n == 0 {
		delete(s.ports, fd)
		_ = unix.Close(int(fd))
		return
	}
	if !bytes.HasSuffix(buffer[:n], pingRequest) {
		_, _ = unix.Write(int(fd), errorReply)
		return
	}
	s.queues[delay] = append(s.queues[delay], pendingReply{int(fd), now + s.delays[delay]})
}

// flushReplies sends the replies whose deadline has passed and reports whether any remain.
func (s *delayLoop) flushReplies() (pending bool) {
	for i, queue := range s.queues {
		for len(queue) > 0 {
			now := s.clock.Now()
			if now < queue[0].deadline {
				break
			}
			// Ignore errors: the client may have hung up.
			_, _, _ = unix.RawSyscall(unix.SYS_WRITE, uintptr(queue[0].fd), uintptr(unsafe.Pointer(&pongReply[0])),
				uintptr(len(pongReply)))
			s.recordLag(i, now-queue[0].deadline)
			queue = queue[:copy(queue, queue[1:])]
		}
		s.queues[i] = queue
		pending = pending || len(queue) > 0
	}
	return pending
}

func (s *delayLoop) recordLag(delay int, late time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lagHistograms[delay].Record(int64(late))
}
