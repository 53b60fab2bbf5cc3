package external_test

import (
	"crypto/tls"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
)

func certExpiry() time.Time { return time.Now().Add(time.Hour) }

func TestTLS_Certificates(t *testing.T) {
	t.Parallel()
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		ca := processtest.NewAuthority(t, certExpiry())
		another := processtest.NewAuthority(t, certExpiry())
		clientCert, key := ca.Issue(t, certExpiry())
		foreign, foreignKey := another.Issue(t, certExpiry())
		backend := func(addr string, f env.TLSOptions) external.Backend {
			return external.Backend{Redis: "rediss://" + addr, TLS: f}
		}
		addr := processtest.RedisOf(t, v, ca.Redis(t, "no", "127.0.0.1")...)
		envtest.Inspect(t, start(t, backend(addr, env.TLSOptions{CA: ca.File}), env.Spec{}))
		wantError(t, backend(addr, env.TLSOptions{}), env.Spec{}, addr, "unknown authority", "--tls-ca FILE")
		wantError(t, backend(addr, env.TLSOptions{CA: another.File}), env.Spec{}, addr, "unknown authority")
		wantError(t, external.Backend{Redis: addr}, env.Spec{}, addr, "rediss://")

		addr = processtest.RedisOf(t, v, ca.Redis(t, "no", "redis.example")...)
		wantError(t, backend(addr, env.TLSOptions{CA: ca.File}), env.Spec{}, addr, "for redis.example, not 127.0.0.1",
			"--tls-server-name", "--tls-skip-verify")
		start(t, backend(addr, env.TLSOptions{CA: ca.File, ServerName: "redis.example"}), env.Spec{})
		start(t, backend(addr, env.TLSOptions{SkipVerify: true}), env.Spec{})
		wantError(t, backend(addr, env.TLSOptions{ServerName: "redis.example"}), env.Spec{}, "--tls-ca", "--tls-skip-verify")
		wantError(t, backend(addr, env.TLSOptions{CA: ca.File, ServerName: "other"}), env.Spec{}, "not other")

		addr = processtest.RedisOf(t, v, ca.Redis(t, "yes", "127.0.0.1")...)
		start(t, backend(addr, env.TLSOptions{CA: ca.File, Cert: clientCert, Key: key}), env.Spec{})
		wantError(t, backend(addr, env.TLSOptions{CA: ca.File}), env.Spec{}, addr, "requires a client certificate",
			"--tls-cert")
		wantError(t, backend(addr, env.TLSOptions{CA: ca.File, Cert: foreign, Key: foreignKey}), env.Spec{}, addr,
			"--tls-cert")

		old := processtest.RedisOf(t, v, append(ca.Redis(t, "yes", "127.0.0.1"), `tls-protocols "TLSv1.2"`)...)
		wantError(t, backend(old, env.TLSOptions{CA: ca.File}), env.Spec{}, old, "requires a client certificate")
		if envtest.Short(t) {
			return // Redis does not answer the handshake, so it takes a timeout
		}
		plain := processtest.RedisOf(t, v)
		wantError(t, backend(plain, env.TLSOptions{CA: ca.File}), env.Spec{}, plain, "redis://")
	})
}

func TestTLS_Maxclients(t *testing.T) {
	t.Parallel()
	ca := processtest.NewAuthority(t, certExpiry())
	addr := processtest.Redis(t, append(ca.Redis(t, "no", "127.0.0.1"), "maxclients 1")...)
	only := env.Redis{TLS: &tls.Config{InsecureSkipVerify: true}}.Client(addr)
	defer only.Close()
	envtest.Eventually(t, "the only client", func() error { return only.Ping(t.Context()).Err() })
	wantError(t, external.Backend{Redis: "rediss://" + addr, TLS: env.TLSOptions{CA: ca.File}}, env.Spec{},
		addr, "maxclients")
}

// The files are validated before connecting, so no server is needed.
func TestTLS_InvalidFiles(t *testing.T) {
	ca := processtest.NewAuthority(t, certExpiry())
	clientCert, key := ca.Issue(t, certExpiry())
	_, otherKey := ca.Issue(t, certExpiry())
	for want, files := range map[string]env.TLSOptions{
		"--tls-ca: open absent.pem":          {CA: "absent.pem"},
		key + " contains no PEM certificate": {CA: key},
		`--tls-key ""`:                       {Cert: clientCert},
		`--tls-cert ""`:                      {Key: key},
		"does not match":                     {Cert: clientCert, Key: otherKey},
	} {
		wantError(t, external.Backend{Redis: "rediss://127.0.0.1:1", TLS: files}, env.Spec{}, want)
	}
	wantError(t, external.Backend{Redis: "127.0.0.1:1", TLS: env.TLSOptions{CA: ca.File}}, env.Spec{}, "unused")
	for _, p := range []external.Backend{
		{Redis: "rediss://h:1", Sentinels: []string{"redis://h:2"}},
		{Redis: "redis://h:1", Sentinels: []string{"rediss://h:2"}},
		{Redis: "rediss://h:1", RedlockNodes: []string{"redis://h:2"}},
		{Redis: "h:1", RedlockNodes: []string{"rediss://h:2"}},
		{Sentinels: []string{"rediss://h:1", "redis://h:2"}},
	} {
		wantError(t, p, env.Spec{}, "with every server or with none")
	}
}

func forEachVersion(t *testing.T, test func(t *testing.T, v processtest.Version)) {
	for _, v := range processtest.Versions() {
		t.Run(v.Name, func(t *testing.T) { test(t, v) })
	}
}
