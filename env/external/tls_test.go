package external_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockcost/env"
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
		provider := func(addr string, f external.TLSFiles) external.Provider {
			return external.Provider{Redis: "rediss://" + addr, TLS: f}
		}
		addr := processtest.RedisOf(t, v, ca.Redis(t, "no", "127.0.0.1")...)
		s, err := provider(addr, external.TLSFiles{CA: ca.File}).Start(t.Context(), env.Spec{})
		if err != nil {
			t.Fatal(err)
		}
		if servers, err := env.Inspect(t.Context(), s); err != nil || len(servers) != 1 || servers[0].Version == "" {
			t.Errorf("inspected: %+v, %v; want one server with a version", servers, err)
		}
		wantError(t, provider(addr, external.TLSFiles{}), env.Spec{}, addr, "unknown authority", "--tls-ca FILE")
		wantError(t, provider(addr, external.TLSFiles{CA: another.File}), env.Spec{}, addr, "not signed")
		wantError(t, external.Provider{Redis: addr}, env.Spec{}, addr, "rediss://")

		addr = processtest.RedisOf(t, v, ca.Redis(t, "no", "redis.example")...)
		wantError(t, provider(addr, external.TLSFiles{CA: ca.File}), env.Spec{}, addr, "not valid for 127.0.0.1",
			"redis.example")

		addr = processtest.RedisOf(t, v, ca.Redis(t, "yes", "127.0.0.1")...)
		if _, err := provider(addr, external.TLSFiles{CA: ca.File, Cert: clientCert, Key: key}).Start(t.Context(),
			env.Spec{}); err != nil {
			t.Error(err)
		}
		wantError(t, provider(addr, external.TLSFiles{CA: ca.File}), env.Spec{}, addr, "requires a client certificate",
			"--tls-cert")
		wantError(t, provider(addr, external.TLSFiles{CA: ca.File, Cert: foreign, Key: foreignKey}), env.Spec{}, addr,
			"--tls-cert")

		old := processtest.RedisOf(t, v, append(ca.Redis(t, "yes", "127.0.0.1"), `tls-protocols "TLSv1.2"`)...)
		wantError(t, provider(old, external.TLSFiles{CA: ca.File}), env.Spec{}, old, "requires a client certificate")
		plain := processtest.RedisOf(t, v)
		wantError(t, provider(plain, external.TLSFiles{CA: ca.File}), env.Spec{}, plain, "redis://")
	})
}

// The files are validated before connecting, so no server is needed.
func TestTLS_InvalidFiles(t *testing.T) {
	ca := processtest.NewAuthority(t, certExpiry())
	clientCert, key := ca.Issue(t, certExpiry())
	_, otherKey := ca.Issue(t, certExpiry())
	past := time.Now().Add(-time.Minute)
	expired := processtest.NewAuthority(t, past)
	expiredCert, expiredKey := ca.Issue(t, past)
	empty := filepath.Join(t.TempDir(), "empty.pem")
	if err := os.WriteFile(empty, []byte("nothing\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		files external.TLSFiles
		want  []string
	}{
		"absent":         {external.TLSFiles{CA: "absent.pem"}, []string{"absent.pem", "cannot be read"}},
		"a directory":    {external.TLSFiles{CA: filepath.Dir(empty)}, []string{"cannot be read"}},
		"no certificate": {external.TLSFiles{CA: empty}, []string{empty, "no PEM certificate"}},
		"a key for a CA": {external.TLSFiles{CA: key}, []string{key, "no PEM certificate"}},
		"an expired CA":  {external.TLSFiles{CA: expired.File}, []string{expired.File, "expired"}},
		"without key":    {external.TLSFiles{Cert: clientCert}, []string{"--tls-key"}},
		"without cert":   {external.TLSFiles{Key: key}, []string{"--tls-cert"}},
		"wrong key": {external.TLSFiles{Cert: clientCert, Key: otherKey},
			[]string{clientCert, otherKey, "does not match"}},
		"an expired cert":   {external.TLSFiles{Cert: expiredCert, Key: expiredKey}, []string{expiredCert, "expired"}},
		"swapped":           {external.TLSFiles{Cert: key, Key: clientCert}, []string{clientCert, key}},
		"absent key":        {external.TLSFiles{Cert: clientCert, Key: "absent.pem"}, []string{"absent.pem"}},
		"absent cert":       {external.TLSFiles{Cert: "absent.pem", Key: key}, []string{"absent.pem"}},
		"an empty cert":     {external.TLSFiles{Cert: empty, Key: key}, []string{empty}},
		"nothing to verify": {external.TLSFiles{CA: ca.File}, []string{"rediss://"}},
	} {
		t.Run(name, func(t *testing.T) {
			addr := "rediss://127.0.0.1:1"
			if name == "nothing to verify" {
				addr = "127.0.0.1:1"
			}
			wantError(t, external.Provider{Redis: addr, TLS: c.files}, env.Spec{}, c.want...)
		})
	}
	for _, p := range []external.Provider{
		{Redis: "rediss://h:1", Sentinels: []string{"redis://h:2"}},
		{Redis: "redis://h:1", Sentinels: []string{"rediss://h:2"}},
		{Redis: "rediss://h:1", ReplicaAddrs: []string{"redis://h:2"}},
		{Redis: "h:1", ReplicaAddrs: []string{"rediss://h:2"}},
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
