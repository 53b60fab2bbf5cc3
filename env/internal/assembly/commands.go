package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

const (
	probeTimeout = 500 * time.Millisecond
	// commandDialTimeout is long, because a command is not repeated as a probe is, and a busy machine can take seconds
	// to connect. A server that has died refuses at once.
	commandDialTimeout = 20 * time.Second
	// masterName is the Sentinels' name for the primary.
	masterName = "mymaster"
)

// withProbeTimeouts shortens the timeouts, because canceling a context does not interrupt
// a go-redis read. A slow server is simply probed again.
func withProbeTimeouts(o *redis.Options) *redis.Options {
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout = probeTimeout, probeTimeout, probeTimeout
	return o
}

// checkRedis checks that a Redis or Sentinel is ready and is not another Redis on the same port.
func (srv *server) checkRedis(ctx context.Context) error {
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", srv.Addr) // the Redis client would log each failure
	if err != nil {
		return err
	}
	_ = conn.Close()
	if err := srv.checkInfo(ctx, "server", map[string]string{"config_file": srv.File}); err != nil {
		return err
	}
	// A server that is still loading its dataset answers INFO but not PING.
	c := srv.client()
	defer c.Close()
	return c.Ping(ctx).Err()
}

// checkReplicasOnline checks that the primary has n replicas online. Only then does
// it tell Sentinels about them.
func (srv *server) checkReplicasOnline(ctx context.Context, n int) error {
	info, err := srv.info(ctx, "replication")
	if err != nil {
		return err
	}
	online := env.OnlineReplicas(info)
	if info["role"] != "master" || online != n {
		return fmt.Errorf("role %s with %d of %d replicas online", info["role"], online, n)
	}
	return nil
}

// checkReplicaAcks checks that n replicas acknowledge writes. After a full sync a replica
// can be online for up to a second before streaming starts, because the primary waits for
// its first REPLCONF ACK.
func (srv *server) checkReplicaAcks(ctx context.Context, key string, n int) error {
	c := srv.client()
	defer c.Close()
	conn := c.Conn()
	defer conn.Close()
	if err := errors.Join(conn.Set(ctx, key, 1, time.Second).Err(), conn.Del(ctx, key).Err()); err != nil {
		return err
	}
	const ackTimeout = 2 * time.Second // must exceed any RTT that is added to the replicas
	got, err := conn.Wait(ctx, n, ackTimeout).Result()
	if err == nil && got < int64(n) {
		err = fmt.Errorf("%d of %d replicas acknowledge writes", got, n)
	}
	return err
}

func (srv *server) info(ctx context.Context, section string) (map[string]string, error) {
	c := srv.client()
	defer c.Close()
	return env.ReadInfo(ctx, c, section)
}

func (srv *server) checkInfo(ctx context.Context, section string, want map[string]string) error {
	info, err := srv.info(ctx, section)
	return cmp.Or(err, env.CheckFields(info, want))
}

func (srv *server) client() *redis.Client {
	return redis.NewClient(withProbeTimeouts(env.Redis{}.Options(srv.Addr)))
}

// checkSentinelView checks that a Sentinel knows the primary, all replicas and the
// other Sentinels, and considers all of them up.
func (srv *server) checkSentinelView(ctx context.Context, primary string, replicas, others int) error {
	c := redis.NewSentinelClient(withProbeTimeouts(env.Redis{}.SentinelOptions(srv.Addr)))
	defer c.Close()
	m, err := c.Master(ctx, masterName).Result()
	err = cmp.Or(err, env.CheckFields(m, map[string]string{
		"ip": loopbackIP, "port": portOf(primary), "flags": "master",
		"num-slaves": strconv.Itoa(replicas), "num-other-sentinels": strconv.Itoa(others),
	}))
	if err != nil {
		return err
	}
	for flags, list := range map[string]*redis.MapStringStringSliceCmd{
		"slave": c.Replicas(ctx, masterName), "sentinel": c.Sentinels(ctx, masterName),
	} {
		err = cmp.Or(err, list.Err())
		for _, m := range list.Val() {
			if m["flags"] != flags { // the flags may also include disconnected or s_down
				return fmt.Errorf("flags of %s are %q, want %q", m["name"], m["flags"], flags)
			}
		}
	}
	return err
}

// replicate points a replica at addr, also across restarts. It is idempotent.
func (srv *server) replicate(ctx context.Context, addr string) error {
	if srv.checkUpstream(ctx, addr) == nil {
		return nil
	}
	if err := srv.do(ctx, "REPLICAOF", loopbackIP, portOf(addr)); err != nil {
		return err
	}
	return srv.do(ctx, "CONFIG", "REWRITE")
}

// do sends one command and discards the reply.
func (srv *server) do(ctx context.Context, args ...any) error {
	o := env.Redis{}.Options(srv.Addr)
	o.DialTimeout = commandDialTimeout
	c := redis.NewClient(o)
	defer c.Close()
	if err := c.Do(ctx, args...).Err(); err != nil {
		return fmt.Errorf("%s on %s: %v: %w", srv.Name, srv.Addr, args, err)
	}
	return nil
}

// checkUpstream checks that a server is a replica that dials its primary at addr.
func (srv *server) checkUpstream(ctx context.Context, addr string) error {
	info, err := srv.info(ctx, "replication")
	switch upstream := net.JoinHostPort(info["master_host"], info["master_port"]); {
	case err != nil:
		return err
	case info["role"] != "slave":
		return errors.New("no longer a replica")
	case upstream != addr:
		return fmt.Errorf("replicates from %s, want %s: proxy bypassed or stale", upstream, addr)
	}
	return nil
}
