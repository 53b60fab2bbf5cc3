//go:build !portable

package proxy

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"
)

// synRetries limits the connect timeout to about 7 s.
const synRetries = 2

// socket returns a non-blocking TCP socket without Nagle's algorithm. Accepted connections
// inherit that option.
func socket() (int, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) // cannot fail on a new socket
	}
	return fd, err
}

// listen listens on a free loopback port.
func listen() (fd int, addr string, err error) {
	if fd, err = socket(); err != nil {
		return none, "", fmt.Errorf("socket: %w", err)
	}
	err = cmp.Or(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, unix.SOMAXCONN))
	at, nameErr := unix.Getsockname(fd)
	if err := cmp.Or(err, nameErr); err != nil {
		_ = unix.Close(fd)
		return none, "", fmt.Errorf("listening on a loopback port: %w", err)
	}
	return fd, fmt.Sprintf("127.0.0.1:%d", at.(*unix.SockaddrInet4).Port), nil
}

// connect begins a connection. When the socket becomes writable, the connection
// is ready or has failed: see connected.
func connect(to netip.AddrPort) (fd int, err error) {
	if fd, err = socket(); err != nil {
		return none, err
	}
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_SYNCNT, synRetries)
	err = unix.Connect(fd, &unix.SockaddrInet4{Addr: to.Addr().As4(), Port: int(to.Port())})
	if err != nil && !errors.Is(err, unix.EINPROGRESS) {
		_ = unix.Close(fd)
		return none, err
	}
	return fd, nil
}

// connected reports whether a non-blocking connect has completed, or why it failed.
func connected(fd int) (bool, error) {
	code, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ERROR)
	if err == nil && code != 0 {
		err = unix.Errno(code)
	}
	if err != nil {
		return false, err
	}
	_, err = unix.Getpeername(fd)
	return err == nil, nil
}

// read, write and acknowledge never block, so Go's scheduler need not know about them.

func read(fd int, buf []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall(unix.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&buf[0])), uintptr(len(buf)))
	return int(n), errno
}

func write(fd int, bytes []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(fd), uintptr(unsafe.Pointer(&bytes[0])), uintptr(len(bytes)))
	return int(n), errno
}

// acknowledge sends any ACK that the kernel has delayed. The option does not last, so every read needs it (tcp(7)).
func acknowledge(fd int) {
	on := int32(1)
	_, _, _ = unix.RawSyscall6(unix.SYS_SETSOCKOPT, uintptr(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK,
		uintptr(unsafe.Pointer(&on)), unsafe.Sizeof(on), 0)
}

// disableLinger makes close send RST instead of FIN.
func disableLinger(fd int) {
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}

// hungUp reports whether the other side has closed a connection.
func hungUp(fd int) bool {
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(polled, 0)
	return err == nil && n > 0
}
