//go:build !linux || portable

package connlimit

// limitRetransmission leaves the system's default in place.
func limitRetransmission(uintptr) {}
