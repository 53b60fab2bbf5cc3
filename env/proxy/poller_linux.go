//go:build !portable

package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// poller waits for events on file descriptors, or until a timeout.
type poller struct {
	fd    int
	timer int // a timerfd if epoll_pwait2 is unavailable or file is set, otherwise none
	// file is fd as Go's network poller knows it. If it is set, a wait parks the goroutine, and blocks no thread.
	file    *os.File
	conn    syscall.RawConn // of file
	timeout kernelTimespec
	events  [64]unix.EpollEvent
}

const none = -1

// maxRawWait limits a wait in a raw system call, which the Go scheduler is not told about. Raw calls keep the
// runtime's monitor thread (sysmon) from waking every 20 µs. But they delay the runtime's stop-the-world pauses,
// so they must be short.
const maxRawWait = 5 * time.Millisecond

// kernelTimespec is struct __kernel_timespec, which is the same on all
// machines.
type kernelTimespec struct{ sec, nsec int64 }

// newPoller makes a poller with epoll_pwait2 (Linux 5.11 and later), otherwise
// with a timerfd. With park, it waits in Go's network poller.
func newPoller(park bool) (*poller, error) {
	p, err := openPoller()
	if err != nil {
		return nil, err
	}
	if park {
		err = cmp.Or(p.addTimer(), p.register())
	} else if _, errno := p.waitPwait2(0, true); errno == unix.ENOSYS || errno == unix.EPERM { // seccomp returns EPERM
		err = p.addTimer()
	} else if errno != 0 {
		err = fmt.Errorf("epoll_pwait2: %w", errno)
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func openPoller() (*poller, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("epoll_create1: %w", err)
	}
	return &poller{fd: fd, timer: none}, nil
}

func (p *poller) addTimer() (err error) {
	if p.timer, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC); err != nil {
		return fmt.Errorf("timerfd_create: %w", err)
	}
	return p.watch(p.timer, 0, unix.EPOLLIN)
}

// register adds the epoll descriptor to Go's network poller, which takes only those that do not block.
func (p *poller) register() (err error) {
	if err := unix.SetNonblock(p.fd, true); err != nil {
		return fmt.Errorf("making epoll nonblocking: %w", err)
	}
	p.file = os.NewFile(uintptr(p.fd), "epoll")
	p.conn, err = p.file.SyscallConn()
	return err
}

// watch changes the events that are watched for a file descriptor. With no
// events the descriptor is removed, because otherwise epoll would report a
// closed connection again and again.
func (p *poller) watch(fd int, before, events uint32) error {
	op := unix.EPOLL_CTL_MOD
	switch {
	case events == before:
		return nil
	case events == 0:
		op = unix.EPOLL_CTL_DEL
	case before == 0:
		op = unix.EPOLL_CTL_ADD
	}
	if err := unix.EpollCtl(p.fd, op, fd, &unix.EpollEvent{Fd: int32(fd), Events: events}); err != nil {
		return fmt.Errorf("epoll_ctl: %w", err)
	}
	return nil
}

// wait waits for events and may return early with none. A negative timeout waits
// indefinitely.
func (p *poller) wait(timeout time.Duration) ([]unix.EpollEvent, error) {
	if p.file != nil {
		return p.park(timeout)
	}
	wait := p.waitPwait2
	if p.timer != none {
		wait = p.waitTimer
	}
	long := timeout < 0 || timeout > maxRawWait
	first := timeout
	if long {
		first = maxRawWait
	}
	n, errno := wait(first, true)
	if long && n == 0 && errno == 0 {
		if timeout > 0 {
			timeout -= maxRawWait
		}
		n, errno = wait(timeout, false)
	}
	switch errno {
	case 0:
		return p.events[:n], nil
	case unix.EINTR:
		return nil, nil
	}
	return nil, fmt.Errorf("waiting for events: %w", errno)
}

// waitPwait2 waits with epoll_pwait2. raw bypasses the Go scheduler.
func (p *poller) waitPwait2(timeout time.Duration, raw bool) (int, unix.Errno) {
	var at unsafe.Pointer
	if timeout >= 0 {
		p.timeout = kernelTimespec{int64(timeout / time.Second), int64(timeout % time.Second)}
		at = unsafe.Pointer(&p.timeout)
	}
	var n uintptr
	var errno unix.Errno
	if raw {
		n, _, errno = unix.RawSyscall6(unix.SYS_EPOLL_PWAIT2, uintptr(p.fd),
			uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), uintptr(at), 0, 0)
	} else {
		n, _, errno = unix.Syscall6(unix.SYS_EPOLL_PWAIT2, uintptr(p.fd),
			uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), uintptr(at), 0, 0)
	}
	return int(n), errno
}

// park is wait for a poller that has a file.
func (p *poller) park(timeout time.Duration) ([]unix.EpollEvent, error) {
	var n uintptr
	errno := p.setTimer(timeout)
	err := p.conn.Read(func(fd uintptr) (done bool) {
		if errno == 0 {
			n, _, errno = unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, fd,
				uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), 0, 0, 0)
		}
		return n > 0 || errno != 0
	})
	switch {
	case err != nil:
	case errno == 0:
		return p.events[:n], nil
	case errno == unix.EINTR:
		return nil, nil
	default:
		err = errno
	}
	return nil, fmt.Errorf("waiting for events: %w", err)
}

// setTimer arms the timerfd, or disarms it if the timeout is negative. That also clears an earlier expiry.
func (p *poller) setTimer(timeout time.Duration) unix.Errno {
	var spec unix.ItimerSpec
	if timeout >= 0 {
		spec.Value = unix.NsecToTimespec(int64(max(timeout, 1)))
	}
	errno, _ := errors.AsType[unix.Errno](unix.TimerfdSettime(p.timer, 0, &spec, nil))
	return errno
}

// waitTimer emulates waitPwait2 with a timerfd.
func (p *poller) waitTimer(timeout time.Duration, raw bool) (int, unix.Errno) {
	if errno := p.setTimer(timeout); errno != 0 {
		return 0, errno
	}
	var n uintptr
	var errno unix.Errno
	if raw {
		n, _, errno = unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.fd),
			uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), ^uintptr(0), 0, 0)
	} else {
		n, _, errno = unix.Syscall6(unix.SYS_EPOLL_PWAIT, uintptr(p.fd),
			uintptr(unsafe.Pointer(&p.events[0])), uintptr(len(p.events)), ^uintptr(0), 0, 0)
	}
	return int(n), errno
}

func (p *poller) close() {
	if p.timer != none {
		_ = unix.Close(p.timer)
	}
	if p.file != nil {
		_ = p.file.Close()
	} else {
		_ = unix.Close(p.fd)
	}
}
