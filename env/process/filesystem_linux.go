package process

import "golang.org/x/sys/unix"

// inMemory reports whether path is on tmpfs or ramfs, where a durable write costs nothing.
func inMemory(path string) bool {
	var s unix.Statfs_t
	if unix.Statfs(path, &s) != nil {
		return false
	}
	kind := uint32(s.Type)
	return kind == unix.TMPFS_MAGIC || kind == unix.RAMFS_MAGIC
}
