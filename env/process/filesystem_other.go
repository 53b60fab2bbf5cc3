//go:build !linux

package process

// inMemory is known only on Linux.
func inMemory(string) bool { return false }
