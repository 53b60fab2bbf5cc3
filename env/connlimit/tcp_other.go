//go:build !linux

package connlimit

// limitRetransmission leaves the system's default in place.
func limitRetransmission(uintptr) {}
