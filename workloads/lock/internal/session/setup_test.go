package session_test

import (
	"context"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

// prefix is that of every key of these tests, and root the node of those in
// ZooKeeper.
const (
	prefix = "lockcost:test:"
	root   = "/lockcost:test"
)

// testTimeout bounds what a test waits for; nothing depends on how long it took.
const testTimeout = 30 * time.Second

// must is for calls that return a value and an error.
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// eventually waits for a state of the servers that nothing tells of.
func eventually(t *testing.T, name string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(testTimeout); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not within %v: %s", testTimeout, name)
		}
	}
}

// client is one of either service.
type client interface {
	lock.Client
	lock.Queuer
}

// fixture is one of the services, in a running stack.
type fixture struct {
	*env.Stack
	service *lock.Service
	node    string // what its nodes' names begin with
	servers []string
	// queueLen counts what is there of a lock: its holder's, and those of waiters.
	queueLen func(t *testing.T, key string) int
}

// Sessions of clients in tests: one that lasts, and the shortest that
// startService admits.
const (
	longSession  = 20 * time.Second
	shortSession = time.Second
)

// forEachService runs test with each service, of three servers each.
func forEachService(t *testing.T, spec env.Spec, test func(t *testing.T, s *fixture)) {
	spec.NoRedis, spec.Durability, spec.MinSession = true, env.Relaxed, shortSession
	for name, start := range map[string]func(*testing.T, env.Spec) *fixture{"etcd": startEtcd, "zookeeper": startZooKeeper} {
		t.Run(name, func(t *testing.T) { test(t, start(t, spec)) })
	}
}

// escaped is a key as it is in the services' names.
func escaped(key string) string { return url.PathEscape(key) }

func startEtcd(t *testing.T, spec env.Spec) *fixture {
	s := startService(t, spec, etcd.Service)
	raw := rawEtcd(t, s.servers, "", "")
	s.queueLen = func(t *testing.T, key string) int {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		defer cancel()
		return int(must(raw.Get(ctx, prefix+escaped(key)+"/", clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count)
	}
	return s
}

// startService starts a service, with three servers unless spec asks for fewer.
func startService(t *testing.T, spec env.Spec, service *lock.Service) *fixture {
	t.Helper()
	if spec.Services == nil {
		spec.Services = env.Services{service.Service: 3}
	}
	stack := processtest.Start(t, spec)
	return &fixture{Stack: stack, service: service, node: service.Name, servers: stack.Services[service.Name].Addrs}
}

// connect opens a client of servers.
func (s *fixture) connect(ctx context.Context, servers []string, session time.Duration) (client, error) {
	c, err := s.service.Open(ctx, env.Access{Addrs: servers}, lock.Options{Prefix: prefix, TTL: session})
	if err != nil {
		return nil, err
	}
	return c.(client), nil
}

// leader is the name of the leader as those servers see it that are not in
// without; "" where they do not agree.
func (s *fixture) leader(t *testing.T, without ...string) string {
	return envtest.Leader(t, s.Stack, s.service.Service, without...)
}

func rawEtcd(t *testing.T, endpoints []string, user, password string) *clientv3.Client {
	t.Helper()
	raw := must(clientv3.New(clientv3.Config{
		Endpoints: endpoints, Username: user, Password: password, Logger: zap.NewNop(), DialTimeout: testTimeout,
	}))(t)
	t.Cleanup(func() { raw.Close() })
	return raw
}

func startZooKeeper(t *testing.T, spec env.Spec) *fixture {
	s := startService(t, spec, zookeeper.Service)
	raw := rawZooKeeper(t, s.servers)
	s.queueLen = func(t *testing.T, key string) int {
		t.Helper()
		for deadline := time.Now().Add(testTimeout); ; {
			_, err := raw.Sync("/")
			children, _, got := raw.Children(root + "/" + escaped(key))
			if got == zk.ErrNoNode {
				return 0
			}
			if err == nil && got == nil {
				return len(children)
			}
			if time.Now().After(deadline) {
				t.Fatal(err, got)
			}
		}
	}
	return s
}

type nopLogger struct{}

func (nopLogger) Printf(string, ...any) {}

func rawZooKeeper(t *testing.T, servers []string) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect(servers, longSession, zk.WithLogger(nopLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

// open returns a client of the service's servers.
func (s *fixture) open(t *testing.T, session time.Duration) client {
	t.Helper()
	return s.openAt(t, s.servers, session)
}

func (s *fixture) openAt(t *testing.T, servers []string, session time.Duration) client {
	t.Helper()
	c, err := s.connect(t.Context(), servers, session)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() }) // whose servers may be gone
	return c
}

// openProxied returns a client that reaches the servers by links of its own.
func (s *fixture) openProxied(t *testing.T, session time.Duration) client {
	t.Helper()
	var servers []string
	for _, node := range s.nodes() {
		servers = append(servers, s.Network.Address(env.Clients[0], node))
	}
	return s.openAt(t, servers, session)
}

// nodes are the names of the service's servers.
func (s *fixture) nodes() []string {
	var names []string
	for _, n := range s.Nodes {
		if strings.HasPrefix(n.Name, s.node) {
			names = append(names, n.Name)
		}
	}
	return names
}

// partition has nothing pass any more between the client of openProxied and the
// servers; connections stay open. mend has what was held back pass.
func (s *fixture) partition(t *testing.T) (heal func()) {
	t.Helper()
	for _, node := range s.nodes() {
		way := env.Route{From: env.Clients[0], To: node}
		if err := s.Network.Set(t.Context(), way, env.RouteState{HoldRequests: true, HoldReplies: true}); err != nil {
			t.Fatal(err)
		}
	}
	return func() {
		t.Helper()
		if err := s.Network.Heal(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// testContext is a context for what must come to an end.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

// lockAsync starts Lock in a goroutine.
func lockAsync(ctx context.Context, queuer lock.Queuer, key string) <-chan grant {
	granted := make(chan grant, 1)
	go func() {
		lease, err := queuer.Lock(ctx, key, 0)
		granted <- grant{lease, err}
	}()
	return granted
}

type grant struct {
	lease lock.Lease
	err   error
}

// awaitGrant waits for the outcome of lockAsync.
func awaitGrant(t *testing.T, granted <-chan grant) grant {
	t.Helper()
	select {
	case g := <-granted:
		return g
	case <-time.After(testTimeout):
		t.Fatal("Lock does not return")
		return grant{}
	}
}
