package doctor

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"

	"golang.org/x/sys/unix"
)

// rawConn is a connection to Redis that uses neither a client library nor Go's
// network poller.
type rawConn struct {
	file    *os.File
	fd      int
	request []byte
	reply   [512]byte
}

// dialRaw opens a blocking connection with three-second I/O timeouts.
func dialRaw(addr string) (*rawConn, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	file, err := conn.(*net.TCPConn).File() // a duplicate descriptor
	if err != nil {
		return nil, err
	}
	c := &rawConn{file: file, fd: int(file.Fd())}
	limit := unix.Timeval{Sec: 3}
	err = errors.Join(
		unix.SetNonblock(c.fd, false),
		unix.SetsockoptTimeval(c.fd, unix.SOL_SOCKET, unix.SO_SNDTIMEO, &limit),
		unix.SetsockoptTimeval(c.fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &limit),
	)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("raw connection to %s: %w", addr, err), file.Close())
	}
	return c, nil
}

// prepare encodes a command in advance, so that only the calls are timed.
func (c *rawConn) prepare(args ...[]byte) {
	c.request = fmt.Appendf(c.request[:0], "*%d\r\n", len(args))
	for _, arg := range args {
		c.request = fmt.Appendf(c.request, "$%d\r\n%s\r\n", len(arg), arg)
	}
}

// roundTrip sends the prepared command and reads a one-line reply.
func (c *rawConn) roundTrip() error {
	if _, err := unix.Write(c.fd, c.request); err != nil {
		return fmt.Errorf("write: %w", err)
	}
	for n := 0; ; {
		more, err := unix.Read(c.fd, c.reply[n:])
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case errors.Is(err, unix.EAGAIN):
			return errors.New("read timed out")
		case err != nil:
			return fmt.Errorf("read: %w", err)
		case more == 0:
			return errors.New("the server closed the connection")
		}
		n += more
		if line, _, complete := bytes.Cut(c.reply[:n], []byte("\r\n")); complete {
			if line[0] == '-' {
				return fmt.Errorf("error reply %q", line)
			}
			return nil
		}
	}
}
