package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
)

// replicate sends REPLICAOF addr unless the server already replicates from addr.
func (srv *server) replicate(ctx context.Context, addr string) error {
	info, err := srv.info(ctx, "replication")
	if err != nil {
		return fmt.Errorf("%s on %s: %w", srv.Name, srv.Addr, err)
	}
	if masterOf(info) == addr {
		return nil
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	c := srv.client()
	defer c.Close()
	if err := c.ReplicaOf(ctx, host, port).Err(); err != nil {
		return fmt.Errorf("%s on %s: REPLICAOF %s %s: %w", srv.Name, srv.Addr, host, port, err)
	}
	// Persist the address, so that a restart does not bypass the proxy.
	if err := c.ConfigRewrite(ctx).Err(); err != nil {
		return fmt.Errorf("%s on %s: CONFIG REWRITE: %w", srv.Name, srv.Addr, err)
	}
	return nil
}

// checkReplicating checks that a replica reaches its primary at addr and is connected.
func (srv *server) checkReplicating(ctx context.Context, addr string) error {
	info, err := srv.checkUpstream(ctx, addr)
	if s := info["master_link_status"]; err == nil && s != "up" {
		return fmt.Errorf("master_link_status is %q, want up", s)
	}
	return err
}

// checkUpstream checks that a replica dials its primary at addr, and returns its INFO.
func (srv *server) checkUpstream(ctx context.Context, addr string) (map[string]string, error) {
	info, err := srv.info(ctx, "replication")
	if err != nil {
		return nil, err
	}
	switch upstream := masterOf(info); upstream {
	case addr:
		return info, nil
	case "":
		return nil, errors.New("no longer a replica")
	default:
		return nil, fmt.Errorf("replicates from %s, want %s: proxy bypassed or stale", upstream, addr)
	}
}

// checkAll checks all servers concurrently and joins the errors.
func checkAll(servers []*server, check func(i int, srv *server) error) error {
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, srv := range servers {
		wg.Go(func() {
			if err := check(i, srv); err != nil {
				errs[i] = fmt.Errorf("%s: %w", srv.Name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

// masterOf returns the address at which a replica reaches its primary; "" for
// other servers.
func masterOf(info map[string]string) string {
	if info["role"] != "slave" {
		return ""
	}
	return net.JoinHostPort(info["master_host"], info["master_port"])
}
