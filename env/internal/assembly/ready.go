package assembly

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"time"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

const probeTimeout = 500 * time.Millisecond

// withProbeTimeouts shortens the timeouts, because canceling a context does not interrupt
// a go-redis read. A slow server is simply probed again.
func withProbeTimeouts(o *redis.Options) *redis.Options {
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout = probeTimeout, probeTimeout, probeTimeout
	return o
}

// checkRedis checks that a Redis or Sentinel is ready and is not another Redis on the same port.
func (srv *server) checkRedis(ctx context.Context) error {
	if err := srv.checkListening(ctx); err != nil {
		return err
	}
	info, err := srv.info(ctx, "server")
	if err != nil {
		return err
	}
	if file := info["config_file"]; file != srv.File {
		return fmt.Errorf("the server on %s has config_file %q, want %s", srv.Addr, file, srv.File)
	}
	// A server that is still loading its dataset answers INFO but not PING.
	c := srv.client()
	defer c.Close()
	return c.Ping(ctx).Err()
}

// checkListening checks that the port is open. The Redis client could do that too, but
// it logs each failure.
func (srv *server) checkListening(ctx context.Context) error {
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", srv.Addr)
	if err != nil {
		return err
	}
	return c.Close()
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
	got, err := conn.Wait(ctx, n, probeTimeout/2).Result()
	if err == nil && got < int64(n) {
		err = fmt.Errorf("%d of %d replicas acknowledge writes", got, n)
	}
	return err
}

func (srv *server) info(ctx context.Context, section string) (map[string]string, error) {
	c := srv.client()
	defer c.Close()
	text, err := c.Info(ctx, section).Result()
	return env.ParseInfo(text), err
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
	if err != nil {
		return err
	}
	want := map[string]string{
		"ip": loopbackIP, "port": portOf(primary), "flags": "master",
		"num-slaves": strconv.Itoa(replicas), "num-other-sentinels": strconv.Itoa(others),
	}
	for k, w := range want {
		if m[k] != w {
			return fmt.Errorf("%s of %s is %q, want %q", k, masterName, m[k], w)
		}
	}
	rs, err := c.Replicas(ctx, masterName).Result()
	if err != nil {
		return err
	}
	if err := checkFlags(rs, "slave"); err != nil {
		return err
	}
	ss, err := c.Sentinels(ctx, masterName).Result()
	if err != nil {
		return err
	}
	return checkFlags(ss, "sentinel")
}

// checkFlags checks that all entries have exactly these flags, and no others such
// as disconnected or s_down.
func checkFlags(list []map[string]string, flags string) error {
	for _, m := range list {
		if m["flags"] != flags {
			return fmt.Errorf("flags of %s are %q, want %q", m["name"], m["flags"], flags)
		}
	}
	return nil
}
