package workloads

import (
	"crypto/ecdsa"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
)

// secured is a Redis that requires a client certificate, has a certificate for another name
// than its address, and has its password in a file.
type secured struct {
	backend  external.Backend
	settings []string // for further servers
	admin    env.Redis
}

func startSecured(t *testing.T, more ...string) secured {
	t.Helper()
	envtest.Long(t)
	ca := processtest.NewAuthority(t, time.Now().Add(time.Hour))
	cert, key := ca.Issue(t, time.Now().Add(time.Hour))
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalECPrivateKey(pair.PrivateKey.(*ecdsa.PrivateKey)) // a format that Java cannot read
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, key, string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der})))

	s := secured{settings: append(ca.Redis(t, "yes", "redis.example"), "requirepass of-admin",
		"user app on >first ~* &* +@all")}
	addr := processtest.Redis(t, append(more, s.settings...)...)
	s.admin = env.Redis{Primary: addr, Password: "of-admin",
		TLS: &tls.Config{InsecureSkipVerify: true, Certificates: []tls.Certificate{pair}}}
	s.backend = external.Backend{
		Redis: "rediss://app@" + addr, PasswordFile: filepath.Join(t.TempDir(), "password"),
		TLS: env.TLSOptions{CA: ca.File, Cert: cert, Key: key, ServerName: "redis.example"},
	}
	writeFile(t, s.backend.PasswordFile, "first\n")
	return s
}

func writeFile(t *testing.T, name, text string) {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func (s secured) do(t *testing.T, addr string, args ...any) {
	t.Helper()
	c := s.admin.Client(addr)
	defer c.Close()
	if err := c.Do(t.Context(), args...).Err(); err != nil {
		t.Fatal(err)
	}
}

func (s secured) stack(t *testing.T) (stack *env.Stack) {
	t.Helper()
	envtest.Eventually(t, "connect", func() (err error) {
		stack, err = s.backend.Start(t.Context(), env.Spec{})
		return err
	})
	return stack
}

var (
	redisLibraries  = []string{"redisson", "spring", "redis-py", "node-redlock", "rueidislock"}
	securedSettings = Settings{
		Prefix: "lockcost:tls:", Workers: 2,
		LockSettings: LockSettings{OpTimeout: 10 * time.Second, TTL: 5 * time.Second, WaitTimeout: 5 * time.Second},
	}
)

// testNewPassword checks that the paths lock before and after the password changes.
func (s secured) testNewPassword(t *testing.T, specs ...string) {
	stack := s.stack(t)
	sessions := map[string]*Session{}
	for _, spec := range specs {
		sessions[spec] = mustOpen(t, mustFind(t, spec), stack, securedSettings)
	}
	lockAll := func(when string) {
		for spec, session := range sessions {
			envtest.Eventually(t, "lock with "+spec+" "+when, func() error {
				lease, err := session.Locker.TryLock(t.Context(), securedSettings.Prefix+spec, securedSettings.TTL)
				if err != nil {
					return err
				}
				return lease.Unlock(t.Context())
			})
		}
	}
	lockAll("at first")
	writeFile(t, s.backend.PasswordFile, "second\n")
	for _, addr := range append(stack.Redis.Addrs(), stack.RedlockNodes...) {
		s.do(t, addr, "acl", "setuser", "app", "resetpass", ">second")
		s.do(t, addr, "client", "kill", "user", "app")
	}
	lockAll("after the change")
}

func TestTLS_Sentinel(t *testing.T) {
	s := startSecured(t)
	s.backend.Sentinels = []string{"rediss://:of-admin@" + processtest.Sentinel(t, append(s.settings[:len(s.settings)-1],
		"sentinel monitor mymaster "+hostSpacePort(t, s.admin.Primary)+" 1", "sentinel auth-pass mymaster of-admin")...)}
	s.testNewPassword(t, append(redisLibraries, "setnx")...)
}

func TestTLS_SkipVerify(t *testing.T) {
	envtest.Weekly(t)
	s := startSecured(t)
	s.backend.TLS.CA, s.backend.TLS.ServerName, s.backend.TLS.SkipVerify = "", "", true
	s.testNewPassword(t, append(redisLibraries, "setnx")...)
}

func TestTLS_Redlock(t *testing.T) {
	envtest.Weekly(t)
	s := startSecured(t)
	for range 3 {
		s.backend.RedlockNodes = append(s.backend.RedlockNodes, processtest.Redis(t, s.settings...))
	}
	s.testNewPassword(t, "redlock")
}

func TestTLS_Cluster(t *testing.T) {
	envtest.Weekly(t)
	s := startSecured(t, "cluster-enabled yes", "cluster-port "+processtest.OtherPort, "tls-cluster yes",
		"cluster-announce-ip 127.0.0.1")
	s.do(t, s.admin.Primary, "cluster", "addslotsrange", 0, env.SlotCount-1)
	admin := s.admin.Client(s.admin.Primary)
	defer admin.Close()
	envtest.Eventually(t, "await the cluster", func() error { return admin.Exists(t.Context(), "key").Err() })
	s.testNewPassword(t, "setnx", "redisson", "redis-py")
}

// Each library verifies both the authority and the name itself.
func TestTLS_LibrariesVerify(t *testing.T) {
	s := startSecured(t)
	for name, spoil := range map[string]func(*env.TLSOptions){
		"authority": func(o *env.TLSOptions) { o.CA = "" },
		"name":      func(o *env.TLSOptions) { o.ServerName = "" },
	} {
		stack := s.stack(t)
		spoil(&stack.Redis.TLSOptions)
		for _, spec := range redisLibraries {
			t.Run(spec+"/"+name, func(t *testing.T) {
				envtest.Weekly(t, "/name")
				t.Parallel()
				path := mustFind(t, spec)
				if _, err := path.Client().InstallDir(); err != nil {
					envtest.Missing(t, err)
				}
				adapter, err := path.openClient(t.Context(), stack, securedSettings)
				if err == nil {
					t.Errorf("connected (closing: %v), want an error", adapter.Close())
				}
			})
		}
	}
}

func TestTLS_SharedConnection(t *testing.T) {
	t.Parallel()
	stack := startSecured(t).stack(t)
	path, err := Find("setnx:pool=shared")
	if err == nil {
		err = path.Probe(t.Context(), stack, Settings{LockSettings: DefaultLockSettings(), Prefix: "lockcost:test:"})
	}
	if err != nil {
		t.Error(err)
	}
}
