//go:build !portable

package proxy

import (
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// poller waits for events on file descriptors, or until a timeout.
type poller struct {
	fd      int
	timer   int // a timerfd if epoll_pwait2 is unavailable, otherwise none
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
// with a timerfd.
func newPoller() (*poller, error) {
	p, err := openPoller()
	if err != nil {
		return nil, err
	}
	if _, errno := p.waitPwait2(0, true); errno == unix.ENOSYS || errno == unix.EPERM { // seccomp returns EPERM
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

// waitTimer emulates waitPwait2 with a timerfd.
func (p *poller) waitTimer(timeout time.Duration, raw bool) (int, unix.Errno) {
	var spec unix.ItimerSpec // the zero value disarms the timer
	if timeout >= 0 {
		spec.Value = unix.NsecToTimespec(int64(max(timeout, 1)))
	}
	// This also clears an earlier expiry of the timer.
	if err := unix.TimerfdSettime(p.timer, 0, &spec, nil); err != nil {
		return 0, err.(unix.Errno) //nolint:errorlint // a system call returns a bare Errno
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
	_ = unix.Close(p.fd)
}
