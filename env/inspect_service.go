package env

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// inspectService describes a server of a lock service. We know whether it syncs
// its log only if we started it.
func inspectService(ctx context.Context, s *Stack, n Node) (Server, error) {
	if n.Service == nil {
		return Server{}, fmt.Errorf("unknown kind %q", n.Kind)
	}
	v := Server{Kind: n.Service.Title, Settings: map[string]string{}}
	version, settings, err := n.Service.Inspect(ctx, s, n)
	if err != nil {
		return v, err
	}
	v.Version = version
	for name, value := range settings {
		v.set(name, value)
	}
	switch {
	case !s.Owned:
	case s.Durability == Relaxed:
		v.set("fsync", "no")
	default:
		v.set("fsync", "yes")
	}
	return v, nil
}

// set stores a setting unless its value is empty.
func (v *Server) set(name, value string) {
	if value != "" {
		v.Settings[name] = value
	}
}

// OpenFileDir returns the directory of a file with the given suffix that the node's
// process has open, or "" if none is found.
func (n Node) OpenFileDir(suffix string) string {
	if n.PID == 0 {
		return ""
	}
	open, _ := filepath.Glob(filepath.Join("/proc", strconv.Itoa(n.PID), "fd", "*"))
	for _, fd := range open {
		if path, err := os.Readlink(fd); err == nil && strings.HasSuffix(path, suffix) {
			return filepath.Dir(path)
		}
	}
	return ""
}

// Filesystem returns the file system type of a directory of the node, or "" if unknown.
func (n Node) Filesystem(dir string) string {
	switch {
	case n.PID == 0 || dir == "": // possibly remote
		return ""
	case n.Container != "": // in its own mount namespace
		return Filesystem(filepath.Join("/proc", strconv.Itoa(n.PID), "root", dir))
	}
	return Filesystem(dir)
}
