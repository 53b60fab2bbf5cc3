package assembly

import (
	"context"
	"fmt"

	"lockcost/env"
)

// ensemble is the servers of one lock service.
type ensemble struct {
	*env.Service
	env.Ensemble // filled in when they start
	servers      []*server
}

// startService starts the members of an ensemble concurrently.
func (b *builder) startService(ctx context.Context, c *ensemble) error {
	for _, srv := range c.servers {
		if len(srv.Peers) > 0 {
			b.advertisePeer(srv)
		}
		if c.PeerRoutes && b.network != nil {
			srv.Via = b.network.via(srv, c.servers)
		}
		c.Servers = append(c.Servers, srv.Instance)
	}
	for _, srv := range c.servers {
		srv.config = c.Config(srv.Instance, c.Ensemble)
	}
	return b.startQuorum(ctx, c.servers)
}

// checkReady is the readiness probe of member i.
func (c *ensemble) checkReady(ctx context.Context, i int) error {
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, fmt.Errorf("no reply within %v", probeTimeout))
	defer cancel()
	return c.Ready(ctx, c.Servers[i], c.Ensemble)
}

func (c *ensemble) access() env.Access {
	a := env.Access{Addrs: addrs(c.servers)}
	if c.User != "" {
		a.Username, a.Password = c.User, c.Secret
	}
	return a
}
