package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
)

// replicate points a replica at addr, also across restarts. It is idempotent.
func (srv *server) replicate(ctx context.Context, addr string) error {
	if _, err := srv.checkUpstream(ctx, addr); err == nil {
		return nil
	}
	if err := srv.do(ctx, "REPLICAOF", loopbackIP, portOf(addr)); err != nil {
		return err
	}
	return srv.do(ctx, "CONFIG", "REWRITE")
}

// do sends one command and discards the reply.
func (srv *server) do(ctx context.Context, args ...any) error {
	c := redis.NewClient(env.Redis{}.Options(srv.Addr))
	defer c.Close()
	if err := c.Do(ctx, args...).Err(); err != nil {
		return fmt.Errorf("%s on %s: %v: %w", srv.Name, srv.Addr, args, err)
	}
	return nil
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
func checkAll(servers []*server, check func(*server) error) error {
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, srv := range servers {
		wg.Go(func() {
			if err := check(srv); err != nil {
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
