package assembly

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"lockcost/env"
)

const (
	defaultDownAfter       = 5 * time.Second
	defaultFailoverTimeout = time.Minute
	// proxiedFailoverTimeout outlasts any run. Once the timeout expires, Sentinel reconfigures
	// replicas to bypass their proxies.
	proxiedFailoverTimeout = 24 * time.Hour
)

// startRedis starts the primary, its replicas and the Sentinels in that order, because a
// refused first connection would only be retried after a second.
func (b *builder) startRedis(ctx context.Context) error {
	if err := b.launchAll(ctx, b.primaries, b.primaryConfig); err != nil {
		return err
	}
	if err := b.launchAll(ctx, b.replicas, b.replicaConfig); err != nil {
		return err
	}
	err := awaitAll(ctx, b.primaries, func(ctx context.Context, srv *server) error {
		return srv.checkReplicasOnline(ctx, len(b.replicas))
	})
	if err != nil {
		return err
	}
	if err := b.launchAll(ctx, b.sentinels, b.sentinelConfig); err != nil {
		return err
	}
	if err := b.awaitSentinels(ctx, b.announcedAddr(b.primaries[0])); err != nil {
		return err
	}
	return b.awaitReplication(ctx)
}

// redisConfig returns the directives that all Redis servers share. By default the first
// full sync would be delayed by 5 s, during which WAIT does not count the replica.
func (b *builder) redisConfig(srv *server) string {
	config := redisDirectives(srv.Instance) + "repl-diskless-sync-delay 0\n"
	if b.spec.NoSnapshots {
		config += "save \"\"\n"
	}
	if b.spec.Durability == env.Strict {
		config += "appendonly yes\nappendfsync always\n"
	}
	return config
}

func (b *builder) primaryConfig(srv *server) string {
	config := b.redisConfig(srv)
	if addr := b.announcedAddr(srv); addr != srv.Addr {
		// A primary that is demoted must announce the address that the Sentinels already know.
		// Otherwise they would see two replicas, and might tell one to follow the other.
		config += "replica-announce-ip " + loopbackIP + "\nreplica-announce-port " + portOf(addr) + "\n"
	}
	return config
}

func (b *builder) replicaConfig(srv *server) string {
	return b.redisConfig(srv) + "replicaof " + hostSpacePort(b.upstreamAddr(srv)) + "\n"
}

// redisDirectives returns the configuration that confines a Redis or Sentinel to loopback
// and its own directory.
func redisDirectives(srv env.Instance) string {
	return fmt.Sprintf("port %s\nbind 127.0.0.1\ndir %q\ndaemonize no\n", portOf(srv.Addr), srv.Dir)
}

// sentinelConfig lists the whole topology, because discovering it would take the
// Sentinels 10 s. The quorum is a majority.
func (b *builder) sentinelConfig(self *server) string {
	id := func(srv *server) string { return fmt.Sprintf("%040s", portOf(srv.Addr)) }
	downAfter := cmp.Or(b.spec.DownAfter, defaultDownAfter)
	failover := defaultFailoverTimeout
	if b.spec.Delays || b.spec.Network {
		failover = proxiedFailoverTimeout
	}
	var f strings.Builder
	f.WriteString(redisDirectives(self.Instance))
	set := func(directive, rest string, args ...any) {
		fmt.Fprintf(&f, "sentinel %s %s\n", directive, fmt.Sprintf(rest, args...))
	}
	set("myid", "%s", id(self))
	set("monitor", "%s %s %d", masterName, hostSpacePort(b.announcedAddr(b.primaries[0])), len(b.sentinels)/2+1)
	set("down-after-milliseconds", "%s %d", masterName, milliseconds(downAfter))
	set("failover-timeout", "%s %d", masterName, milliseconds(cmp.Or(b.spec.FailoverTimeout, failover)))
	for _, srv := range b.replicas {
		set("known-replica", "%s %s", masterName, hostSpacePort(srv.Addr))
	}
	for _, srv := range b.sentinels {
		if srv != self {
			set("known-sentinel", "%s %s %s", masterName, hostSpacePort(srv.Addr), id(srv))
		}
	}
	return f.String()
}

// milliseconds rounds up: Sentinel refuses 0.
func milliseconds(d time.Duration) int64 {
	return int64((d + time.Millisecond - 1) / time.Millisecond)
}

// hostSpacePort formats an address for configuration files: host, a space, port.
func hostSpacePort(addr string) string { return loopbackIP + " " + portOf(addr) }
