//go:build !portable

package delayserver

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"runtime"
	"runtime/debug"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"lockcost/env/timer"
)

// pollingTime is how long the server busy-polls after a request. It is much longer than
// the interval between requests.
const pollingTime = 10 * time.Millisecond

var (
	pingRequest = []byte("ping\r\n") // the end of a RESP-encoded PING
	pongReply   = []byte("+PONG\r\n")
	errorReply  = []byte("-ERR only PING is supported\r\n") // for the client's initial HELLO
)

// loop is the server's single-threaded event loop. It never blocks while a reply is pending.
type loop struct {
	delay      time.Duration
	clock      *timer.Clock
	poll       int
	listener   net.Listener // keeps listenerFD open
	listenerFD int
	pending    []reply // ordered by deadline
}

type reply struct {
	fd       int
	deadline time.Duration
}

// listen starts the server on loopback and returns its address. The server runs until the
// process exits.
func listen(delay time.Duration) (addr string, err error) {
	debug.SetGCPercent(-1)
	l := &loop{delay: delay, clock: timer.NewClock()}
	if l.poll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return "", fmt.Errorf("epoll_create: %w", err)
	}
	if l.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
		return "", err
	}
	raw, err := l.listener.(*net.TCPListener).SyscallConn()
	if err != nil {
		return "", err
	}
	if err := raw.Control(func(fd uintptr) { l.listenerFD = int(fd) }); err != nil {
		return "", err
	}
	if err := l.watch(l.listenerFD); err != nil {
		return "", err
	}
	go l.serve()
	return l.listener.Addr().String(), nil
}

func (l *loop) watch(fd int) error {
	return unix.EpollCtl(l.poll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

// serve runs the event loop. It never returns.
func (l *loop) serve() {
	runtime.LockOSThread()
	events := make([]unix.EpollEvent, 64)
	last := l.clock.Now()
	for {
		n := 0
		if l.clock.Now()-last > pollingTime {
			n, _ = unix.EpollWait(l.poll, events, -1) // can only fail with EINTR
		} else {
			n = pollEvents(l.poll, events)
		}
		for _, e := range events[:max(n, 0)] {
			last = l.clock.Now()
			l.handle(int(e.Fd), last)
		}
		l.sendDue()
		if len(l.pending) > 0 {
			last = l.clock.Now()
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
func (l *loop) handle(fd int, now time.Duration) {
	if fd == l.listenerFD {
		conn, _, err := unix.Accept4(fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
		if err == nil {
			_ = unix.SetsockoptInt(conn, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
			_ = l.watch(conn)
		}
		return
	}
	var buffer [512]byte
	switch n, err := unix.Read(fd, buffer[:]); {
	case errors.Is(err, unix.EAGAIN):
	case err != nil || n == 0:
		_ = unix.Close(fd)
	case bytes.HasSuffix(buffer[:n], pingRequest):
		l.pending = append(l.pending, reply{fd, now + l.delay})
	default:
		_, _ = unix.Write(fd, errorReply)
	}
}

// sendDue sends the replies whose deadline has passed.
func (l *loop) sendDue() {
	for len(l.pending) > 0 && l.clock.Now() >= l.pending[0].deadline {
		// Ignore errors: the client may have hung up.
		_, _, _ = unix.RawSyscall(unix.SYS_WRITE, uintptr(l.pending[0].fd), uintptr(unsafe.Pointer(&pongReply[0])),
			uintptr(len(pongReply)))
		l.pending = l.pending[:copy(l.pending, l.pending[1:])]
	}
}
