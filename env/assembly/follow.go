package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
)

// replicate makes a replica reach its primary at addr, unless it does already.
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
	// After a crash it must come back through the same link.
	if err := c.ConfigRewrite(ctx).Err(); err != nil {
		return fmt.Errorf("%s on %s: CONFIG REWRITE: %w", srv.Name, srv.Addr, err)
	}
	return nil
}

// checkReplicating checks that a replica reaches its primary at addr and is connected.
func (srv *server) checkReplicating(ctx context.Context, addr string) error {
	info, err := srv.checkUpstream(ctx, addr)
	if s := info["master_link_status"]; err == nil && s != "up" {
		return fmt.Errorf("its link to the primary is %q, not up", s)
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
		return nil, errors.New("it is no replica any more")
	default:
		return nil, fmt.Errorf("it follows %s, not %s: it goes around its link, or to where there was one", upstream, addr)
	}
}

// checkAll calls check for all servers at the same time. Its error names those that
// failed.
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
