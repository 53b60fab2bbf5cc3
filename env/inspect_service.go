package env

import (
	"context"
	"fmt"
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
