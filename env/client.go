package env

import (
	"crypto/tls"
	"net"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// adminTimeout bounds each dial and each reply of the clients below.
const adminTimeout = 3 * time.Second

// Options returns client options for administering the Redis server at addr: one
// connection, no retries, no handshake beyond AUTH. They are not suitable for
// measurements.
func (r Redis) Options(addr string) *redis.Options {
	o := adminOptions(addr)
	o.Username, o.Password, o.DB = r.Username, r.Password, r.DB
	o.TLSConfig = r.tls(addr)
	return o
}

// SentinelOptions is Options for one of the stack's Sentinels.
func (r Redis) SentinelOptions(addr string) *redis.Options {
	o := adminOptions(addr)
	o.Username, o.Password = r.SentinelUsername, r.SentinelPassword
	o.TLSConfig = r.tls(addr)
	return o
}

// DialAddr returns the address to dial for a server that announces itself as
// addr.
func (r Redis) DialAddr(addr string) string {
	if mapped, ok := r.NATMap[addr]; ok {
		return mapped
	}
	return addr
}

func adminOptions(addr string) *redis.Options {
	return &redis.Options{
		Addr:                  addr,
		Protocol:              2,
		MaxRetries:            -1,
		DialerRetries:         1,
		DialTimeout:           adminTimeout,
		ReadTimeout:           adminTimeout,
		WriteTimeout:          adminTimeout,
		ContextTimeoutEnabled: true,
		PoolSize:              1,
		PipelinePoolSize:      -1,
		DisableIdentity:       true,
		MaintNotificationsConfig: &maintnotifications.Config{
			Mode: maintnotifications.ModeDisabled,
		},
	}
}

// tls returns the TLS settings for one server, or nil without TLS.
func (r Redis) tls(addr string) *tls.Config {
	if r.TLS == nil {
		return nil
	}
	c := r.TLS.Clone()
	c.ServerName, _, _ = net.SplitHostPort(addr)
	return c
}
