package env

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"lockcost/env/connlimit"
	"lockcost/env/userfile"
)

// adminTimeout bounds each dial and each reply of the clients below.
const adminTimeout = 3 * time.Second

// Redis holds the addresses and credentials of a Redis deployment.
type Redis struct {
	Primary    string // host:port, or the absolute path of a Unix socket
	Replicas   []string
	Sentinels  []string
	MasterName string // the Sentinels' name for the primary
	Username   string
	Password   string
	DB         int
	// KeyPrefix goes in front of the names of all keys that lockcost writes.
	KeyPrefix string
	// PasswordFile, if set, takes the place of Password. It is read for each new connection.
	PasswordFile string
	// TLS is nil for plaintext. Without a ServerName, the dialed host is verified.
	TLS *tls.Config
	// TLSOptions are the settings from which TLS was built. Clients in other processes need them.
	TLSOptions TLSOptions
	// NATMap maps announced addresses to those to dial instead (proxies or NAT).
	NATMap map[string]string
	// SentinelUsername and SentinelPassword are for the Sentinels. Both are ""
	// if the Sentinels need none.
	SentinelUsername string
	SentinelPassword string
	// Limiter limits the connections to each server and Sentinel, including one that a failover brings in.
	Limiter *connlimit.Limiter `json:"-"`

	// Unavailable lists the optional commands that an external primary lacks. The other Redis
	// servers are assumed to lack them too.
	Unavailable Unavailable

	// Shards is the layout of a Redis Cluster when the stack started, and nil for other
	// topologies. Primary and Replicas are then those of the first shard.
	Shards []Shard
}

// TLSOptions are the user's settings for the servers that use TLS.
type TLSOptions struct {
	CA        string // PEM file that replaces the system roots, also for the ledger
	Cert, Key string // PEM files of our client certificate, which the ledger does not get
	// ServerName replaces the dialed host in SNI and in the verification of the certificate. ServerName and
	// SkipVerify apply only to Redis servers and Sentinels.
	ServerName string
	SkipVerify bool
}

// Credentials returns the user and the current password of the Redis servers.
func (r Redis) Credentials(context.Context) (username, password string, err error) {
	if r.PasswordFile == "" {
		return r.Username, r.Password, nil
	}
	data, err := userfile.Read(r.PasswordFile)
	if unreadable, ok := errors.AsType[*fs.PathError](err); ok {
		err = unreadable.Err // the name may be the password itself
	}
	password = strings.TrimRight(string(data), "\r\n")
	if err != nil || password == "" {
		err = cmp.Or(err, fmt.Errorf("%s is empty or a pipe", r.PasswordFile))
		return "", "", fmt.Errorf("--redis-password-file: %w", err)
	}
	return r.Username, password, nil
}

// Options returns client options for administering the Redis server at addr: one
// connection, no retries, no handshake beyond AUTH. They are not suitable for
// measurements.
func (r Redis) Options(addr string) *redis.Options {
	o := &redis.Options{
		Addr:                     addr,
		DB:                       r.DB,
		TLSConfig:                r.TLS.Clone(),
		Protocol:                 2,
		MaxRetries:               -1,
		DialerRetries:            1,
		DialTimeout:              adminTimeout,
		ReadTimeout:              adminTimeout,
		WriteTimeout:             adminTimeout,
		ContextTimeoutEnabled:    true,
		PoolSize:                 1,
		DisableIdentity:          true,
		MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
	}
	o.CredentialsProviderContext = r.Credentials
	if o.TLSConfig != nil && o.TLSConfig.ServerName == "" {
		o.TLSConfig.ServerName, _, _ = net.SplitHostPort(addr)
	}
	o.Dialer = r.Dialer(o)
	return o
}

// Dialer is like redis.NewDialer, but its connections count toward r.Limiter and are closed if go-redis's handshake
// fails, and the context also ends a TLS handshake.
func (r Redis) Dialer(o *redis.Options) connlimit.DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		// If the password file is unusable, go-redis drops a connection before closeOnFailedHandshake sees anything.
		if _, _, err := r.Credentials(ctx); err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, o.DialTimeout)
		defer cancel()
		conn, err := r.Limiter.Dialer(addr, new(net.Dialer))(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		if o.TLSConfig == nil {
			return closeOnFailedHandshake(conn), nil
		}
		config := o.TLSConfig.Clone()
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(addr)
		}
		encrypted := tls.Client(conn, config)
		if err := encrypted.HandshakeContext(ctx); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return closeOnFailedHandshake(encrypted), nil
	}
}

// IsSocket reports whether the address of a Redis server is the path of a Unix socket.
func IsSocket(addr string) bool { return strings.HasPrefix(addr, "/") }

// SentinelOptions is Options for one of the stack's Sentinels.
func (r Redis) SentinelOptions(addr string) *redis.Options {
	return Redis{Username: r.SentinelUsername, Password: r.SentinelPassword, TLS: r.TLS, Limiter: r.Limiter}.Options(addr)
}

// DialAddr returns the address to dial for a server that announces itself as
// addr.
func (r Redis) DialAddr(addr string) string {
	if mapped, ok := r.NATMap[addr]; ok {
		return mapped
	}
	return addr
}

// Supports reports whether the servers run an optional command.
func (r Redis) Supports(c Command) bool { return r.Unavailable[c] == "" }

// Client returns a client for the server at addr, configured by r.Options. It also works behind a proxy that does
// not support HELLO.
func (r Redis) Client(addr string) *redis.Client {
	return r.Unavailable.Adapt(redis.NewClient(r.Options(addr)))
}

// Probe finds the optional commands that r.Primary lacks. It touches no key. It fails if
// the endpoint is unusable, for example unreachable or with another password.
func Probe(ctx context.Context, r Redis) (Unavailable, error) {
	call := func(args ...any) error {
		c := r.Client(r.Primary)
		defer c.Close()
		return c.Do(ctx, args...).Err()
	}
	ping := func() error {
		if err := call("ping"); !redis.IsPermissionError(err) {
			return err
		}
		return nil
	}
	r.Unavailable = Unavailable{}
	err := ping()
	if IsDisconnect(err) {
		r.Unavailable[CmdHello] = Disconnects
		err = ping()
	}
	if err != nil {
		return nil, err
	}
	for command, args := range probeCalls {
		if !r.Supports(command) {
			continue
		}
		refusal := call(args...)
		if refusal == nil {
			continue
		}
		if err := ping(); err != nil { // an outage, not a missing command
			return nil, err
		}
		r.Unavailable[command] = reasonFor(refusal)
		if r.Supports(command) {
			return nil, refusal
		}
	}
	// The script has a key because a proxy routes by it. Redis may refuse that key, or redirect it to another node.
	if refusal := call("eval", "return 1", 1, r.KeyPrefix+"lockcost:probe"); refusal != nil {
		if reason := reasonFor(refusal); reason == Unknown || reason == Denied && !IsKeyDenied(refusal) {
			r.Unavailable[CmdEval] = reason
		}
	}
	if len(r.Unavailable) == 0 {
		return nil, nil
	}
	return r.Unavailable, nil
}

// IsCluster reports whether r is a Redis Cluster.
func (r Redis) IsCluster() bool { return len(r.Shards) > 0 }

// WithShards returns r as a cluster of shards, which must not be empty.
func (r Redis) WithShards(shards []Shard) Redis {
	r.Shards = shards
	r.Primary = shards[0].Primary
	r.Replicas = shards[0].Replicas
	return r
}

// AllShards returns the shards of a cluster, a single primary as one shard that owns every
// slot, or nil if the stack has no Redis.
func (r Redis) AllShards() []Shard {
	if r.IsCluster() || r.Primary == "" {
		return r.Shards
	}
	return []Shard{{Primary: r.Primary, Replicas: r.Replicas, Slots: []SlotRange{{End: SlotCount - 1}}}}
}

// Addrs returns the address of every primary, each followed by those of its replicas.
func (r Redis) Addrs() []string {
	var addrs []string
	for _, s := range r.AllShards() {
		addrs = append(append(addrs, s.Primary), s.Replicas...)
	}
	return addrs
}
