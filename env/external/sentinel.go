package external

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

// currentPrimary asks the Sentinels in turn for the primary, and returns the address to dial for the first answer.
// r.Primary may differ from it after a failover, but it is an error if r.Primary is an unrelated Redis.
func currentPrimary(ctx context.Context, r env.Redis) (_ string, failed error) {
	for _, addr := range r.Sentinels {
		m, err := sentinelMaster(ctx, r, addr)
		if err != nil {
			failed = cmp.Or(failed, err)
			continue
		}
		announced := net.JoinHostPort(m["ip"], m["port"])
		primary := r.DialAddr(announced)
		if err := checkDial(ctx, "Redis at "+primary, r.Options(primary)); err != nil {
			return "", fmt.Errorf("%w; Sentinel at %s announces %s: to dial another address, add --nat-map %[3]s=HOST:PORT",
				err, addr, announced)
		}
		if err := checkNotReplica(ctx, r, addr, announced); err != nil {
			return "", err
		}
		if r.Primary != "" && r.Primary != primary {
			given, _ := serverInfo(ctx, r, "", r.Primary) // the given primary may be down
			found, _ := serverInfo(ctx, r, "", primary)
			if given != nil && found != nil && given["master_replid"] != found["master_replid"] {
				return "", fmt.Errorf("the Sentinel at %s monitors %s as %s, not %s", addr, primary, r.MasterName, r.Primary)
			}
		}
		return primary, nil
	}
	return r.Primary, failed
}

// checkSentinel checks that the Sentinel at addr monitors our primary and considers it up. primary is that
// server's reply to INFO. The servers are compared by their run id, because the Sentinel may reach the primary at
// another address than we do.
func checkSentinel(ctx context.Context, r env.Redis, addr string, primary map[string]string) error {
	m, err := sentinelMaster(ctx, r, addr)
	if err != nil {
		return err
	}
	server := "Sentinel at " + addr
	if id := primary["run_id"]; id != "" && m["runid"] != id {
		announced := net.JoinHostPort(m["ip"], m["port"])
		return cmp.Or(checkNotReplica(ctx, r, addr, announced),
			fmt.Errorf("%s monitors %s as %s, not %s", server, announced, r.MasterName, r.Primary))
	}
	if m["flags"] != "master" {
		return fmt.Errorf("%s reports %s as %q: wait until it is up again", server, r.MasterName, m["flags"])
	}
	return checkSentinelACL(ctx, r, addr)
}

// checkNotReplica returns an error if the server that the Sentinel at addr announces as the primary says that it is
// a replica. A server that does not answer passes, because other checks explain that better.
func checkNotReplica(ctx context.Context, r env.Redis, addr, announced string) error {
	dialed := r.DialAddr(announced)
	info, _ := serverInfo(ctx, r, "", dialed)
	if info["role"] != "slave" {
		return nil
	}
	primary := net.JoinHostPort(info["master_host"], info["master_port"])
	if dialed != announced {
		return fmt.Errorf("the Sentinel at %s names %s as the primary of %s, but --nat-map leads to %s, which is a "+
			"replica of %s: correct --nat-map or the Sentinel", addr, announced, r.MasterName, dialed, primary)
	}
	return fmt.Errorf("the Sentinel at %s names %s as the primary of %s, but that is a replica of %s: "+
		"wait if a failover is under way, or correct the Sentinel's \"sentinel monitor\" setting",
		addr, announced, r.MasterName, primary)
}

// sentinelMaster returns the reply to SENTINEL MASTER.
func sentinelMaster(ctx context.Context, r env.Redis, addr string) (map[string]string, error) {
	server := "Sentinel at " + addr
	o := r.SentinelOptions(addr)
	if err := checkDial(ctx, server, o); err != nil {
		return nil, err
	}
	c := redis.NewSentinelClient(o)
	defer c.Close()
	m, err := c.Master(ctx, r.MasterName).Result()
	switch {
	case err == nil:
		return m, nil
	case strings.Contains(err.Error(), "NOAUTH"): // --redis-password-file would not help
		return nil, fmt.Errorf("%s requires a password: use redis://user:password@host:port", server)
	case strings.Contains(err.Error(), "No such master"):
		return nil, fmt.Errorf("%s monitors no primary named %s: set --master-name", server, r.MasterName)
	case strings.Contains(err.Error(), "unknown command"):
		return nil, fmt.Errorf("%s is not a Sentinel (the default Sentinel port is %s)", server, sentinelFormat.port)
	}
	return nil, explain(ctx, server, o, err)
}

// checkSentinelACL checks that the Sentinel user may run the commands that the lock client needs. The error names
// the missing ACL rule. Without that rule the client would still work, but would notice a failover late.
func checkSentinelACL(ctx context.Context, r env.Redis, addr string) error {
	c := redis.NewClient(r.SentinelOptions(addr))
	defer c.Close()
	events := c.Subscribe(ctx, "+switch-master", "+replica-reconf-done") // go-redis needs these
	defer events.Close()
	_, subscribeErr := events.ReceiveTimeout(ctx, replyTimeout)
	err := cmp.Or(
		c.Do(ctx, "sentinel", "get-master-addr-by-name", r.MasterName).Err(),
		c.Do(ctx, "sentinel", "sentinels", r.MasterName).Err(),
		c.Info(ctx, "server").Err(),
		c.Ping(ctx).Err(),
		subscribeErr,
	)
	if err != nil {
		return explain(ctx, "Sentinel at "+addr, c.Options(), err)
	}
	return nil
}
