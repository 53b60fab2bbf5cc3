package external

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

// currentPrimary returns the address of the current primary. That is the given
// one, unless it is down or has become a replica in a failover, and a Sentinel
// announces another.
func currentPrimary(ctx context.Context, r env.Redis) (string, error) {
	if r.Primary == "" {
		return discoverPrimary(ctx, r)
	}
	if len(r.Sentinels) == 0 {
		return r.Primary, nil
	}
	server := "Redis at " + r.Primary
	var configured map[string]string
	if checkDial(ctx, server, r.Options(r.Primary)) == nil {
		var err error
		if configured, err = serverInfo(ctx, r, server, r.Primary); err != nil || configured["role"] == "master" {
			return r.Primary, nil // checkPrimary reports any error
		}
	}
	announced, err := discoverPrimary(ctx, r)
	if err != nil {
		return r.Primary, nil
	}
	if configured == nil {
		return announced, nil
	}
	found, err := serverInfo(ctx, r, "Redis at "+announced, announced)
	if err != nil || found["master_replid"] != configured["master_replid"] {
		return r.Primary, nil // it is a replica in another group
	}
	return announced, nil
}

// discoverPrimary asks each Sentinel in turn for the primary, and returns
// the address to dial. It fails with all their errors if none answers, and if
// the first announced address cannot be reached.
func discoverPrimary(ctx context.Context, r env.Redis) (string, error) {
	var errs []error
	for _, addr := range r.Sentinels {
		m, err := sentinelMaster(ctx, r, addr)
		if err == nil {
			announced := net.JoinHostPort(m["ip"], m["port"])
			target := r.DialAddr(announced)
			if err := checkDial(ctx, "Redis at "+target, r.Options(target)); err != nil {
				return "", explainAnnounced(err, r, addr, announced)
			}
			return target, nil
		}
		errs = append(errs, err)
	}
	return "", errors.Join(errs...)
}

// checkSentinel checks that a Sentinel monitors primary and considers it up. It
// compares the process's run id, because the Sentinel may reach the primary at
// another address than we do.
func checkSentinel(ctx context.Context, r env.Redis, addr string, primary identity) error {
	m, err := sentinelMaster(ctx, r, addr)
	if err != nil {
		return err
	}
	server := "Sentinel at " + addr
	if primary.runID != "" && m["runid"] != primary.runID {
		return fmt.Errorf("%s monitors %s as %s, not %s",
			server, net.JoinHostPort(m["ip"], m["port"]), r.MasterName, primary.addr)
	}
	if m["flags"] != "master" {
		return fmt.Errorf("%s reports %s as %q: wait until it is up again", server, r.MasterName, m["flags"])
	}
	if err := checkSentinelACL(ctx, r, addr); err != nil {
		return err
	}
	return checkAnnounced(ctx, r, addr, net.JoinHostPort(m["ip"], m["port"]), primary)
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
	case strings.Contains(err.Error(), "No such master"):
		return nil, fmt.Errorf("%s monitors no primary named %s%s", server, r.MasterName, monitoredNames(ctx, c))
	case strings.Contains(err.Error(), "unknown command"):
		return nil, fmt.Errorf("%s is not a Sentinel (the default Sentinel port is %s)", server, sentinelFormat.port)
	}
	return nil, explain(server, closeReason(ctx, o, err), r.TLS)
}

// monitoredNames returns an error suffix that lists the Sentinel's primaries, if any.
func monitoredNames(ctx context.Context, c *redis.SentinelClient) string {
	list, err := c.Masters(ctx).Result()
	if err != nil {
		return ""
	}
	var names []string
	for _, m := range list {
		if pairs, ok := m.([]any); ok && len(pairs) > 1 && pairs[0] == "name" {
			names = append(names, fmt.Sprint(pairs[1]))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "; it monitors " + strings.Join(names, ", ")
}

// checkAnnounced checks that we can reach the primary at the address that a
// Sentinel announces, because the lock client will dial that address.
func checkAnnounced(ctx context.Context, r env.Redis, sentinel, announced string, primary identity) error {
	dial := r.DialAddr(announced)
	if dial == primary.addr {
		return nil
	}
	info, err := serverInfo(ctx, r, "Redis at "+dial, dial)
	if err == nil && primary.runID != "" && info["run_id"] != primary.runID {
		err = fmt.Errorf("the Redis at %s is not the primary at %s", dial, primary.addr)
	}
	if err != nil {
		return explainAnnounced(err, r, sentinel, announced)
	}
	return nil
}

// explainAnnounced adds to an error where the announced address came from.
func explainAnnounced(err error, r env.Redis, sentinel, announced string) error {
	if other, ok := r.NATMap[announced]; ok {
		return fmt.Errorf("%w; Sentinel at %s announces it as %s, which --nat-map replaces by %s",
			err, sentinel, announced, other)
	}
	return fmt.Errorf("%w; Sentinel at %s announces this address: to dial a different one, add --nat-map %s=HOST:PORT",
		err, sentinel, announced)
}

// checkSentinelACL names the ACL rules that the Sentinel user lacks. Without them the lock
// client would still work, but would notice a failover late.
func checkSentinelACL(ctx context.Context, r env.Redis, addr string) error {
	c := redis.NewClient(r.SentinelOptions(addr))
	defer c.Close()
	events := c.Subscribe(ctx, "+switch-master", "+replica-reconf-done") // those that go-redis uses
	defer events.Close()
	_, subscribeErr := events.ReceiveTimeout(ctx, replyTimeout)
	server := "Sentinel at " + addr
	var rules []string
	for _, err := range []error{
		c.Do(ctx, "sentinel", "get-master-addr-by-name", r.MasterName).Err(),
		c.Do(ctx, "sentinel", "sentinels", r.MasterName).Err(),
		c.Info(ctx, "server").Err(),
		c.Ping(ctx).Err(),
		subscribeErr,
	} {
		if redis.IsPermissionError(err) {
			rules = append(rules, missingACLRule(err))
		} else if err != nil {
			return explain(server, err, r.TLS)
		}
	}
	if rules == nil {
		return nil
	}
	return fmt.Errorf("%s denies a required command: try ACL SETUSER <user> %s", server, strings.Join(rules, " "))
}
