//go:build !portable

package connlimit

import "golang.org/x/sys/unix"

// limitRetransmission breaks a connection whose data is not acknowledged within deadAfter. Keep-alive probes are not
// sent while data is outstanding, and by default Linux retransmits for 15 minutes.
func limitRetransmission(fd uintptr) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(deadAfter.Milliseconds()))
}
