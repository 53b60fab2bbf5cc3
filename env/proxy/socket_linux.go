package proxy

import (
	"fmt"
	"net"
	"unsafe"

	"golang.org/x/sys/unix"
)

// synRetries limits the connect timeout to about 7 s.
const synRetries = 2

// listen listens on a free loopback port.
func listen() (fd int, addr string, err error) {
	if fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0); err != nil {
		return none, "", fmt.Errorf("socket: %w", err)
	}
	if err = unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err == nil {
		err = unix.Listen(fd, unix.SOMAXCONN)
	}
	var at unix.Sockaddr
	if err == nil {
		at, err = unix.Getsockname(fd)
	}
	if err != nil {
		_ = unix.Close(fd)
		return none, "", fmt.Errorf("listening on a loopback port: %w", err)
	}
	return fd, fmt.Sprintf("127.0.0.1:%d", at.(*unix.SockaddrInet4).Port), nil
}

// resolve turns a host:port into the address that connect needs.
func resolve(target string) (unix.Sockaddr, error) {
	addr, err := net.ResolveTCPAddr("tcp", target)
	if err != nil {
		return nil, err
	}
	if ip := addr.IP.To4(); ip != nil {
		return &unix.SockaddrInet4{Port: addr.Port, Addr: [4]byte(ip)}, nil
	}
	if len(addr.IP) != net.IPv6len {
		return &unix.SockaddrInet4{Port: addr.Port, Addr: [4]byte{127, 0, 0, 1}}, nil // no host means this machine
	}
	return &unix.SockaddrInet6{Port: addr.Port, Addr: [16]byte(addr.IP)}, nil
}

// connect begins a connection. When the socket becomes writable, the connection
// is ready or has failed: see connected.
func connect(to unix.Sockaddr) (fd int, err error) {
	family := unix.AF_INET
	if _, isIPv6 := to.(*unix.SockaddrInet6); isIPv6 {
		family = unix.AF_INET6
	}
	fd, err = unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return none, err
	}
	if err = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_SYNCNT, synRetries); err == nil {
		err = unix.Connect(fd, to)
	}
	if err != nil && err != unix.EINPROGRESS {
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

// setNoDelay disables Nagle's algorithm.
func setNoDelay(fd int) error { return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1) }

// read and write never block, so Go's scheduler need not know about them.

func read(fd int, buf []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall(unix.SYS_READ, uintptr(fd), uintptr(unsafe.Pointer(&buf[0])), uintptr(len(buf)))
	return int(n), errno
}

func write(fd int, bytes []byte) (int, unix.Errno) {
	n, _, errno := unix.RawSyscall(unix.SYS_WRITE, uintptr(fd), uintptr(unsafe.Pointer(&bytes[0])), uintptr(len(bytes)))
	return int(n), errno
}

// disableLinger makes close send RST instead of FIN.
func disableLinger(fd int) {
	_ = unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}

// reset closes a connection with a reset.
func reset(fd int) {
	disableLinger(fd)
	_ = unix.Close(fd)
}

// hungUp reports whether the other side has closed a connection.
func hungUp(fd int) bool {
	polled := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLRDHUP}}
	n, err := unix.Poll(polled, 0)
	return err == nil && n > 0
}
