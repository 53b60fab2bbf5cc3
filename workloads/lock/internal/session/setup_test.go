package session_test

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/url"
	"os"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/internal/locktest"
	"lockcost/workloads/lock/zookeeper"
)

func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}

// The key prefix of these tests, and the equivalent znode.
const (
	prefix = "lockcost:test:"
	root   = "/lockcost:test"
)

// testTimeout bounds every wait. No assertion depends on it.
const testTimeout = 30 * time.Second

// must fails the test if err is not nil.
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		noError(t, err)
		return value
	}
}

var noError, wantKind = locktest.NoError, locktest.WantKind

// wantRefused checks that TryLock fails with the given kind of error.
func wantRefused(t *testing.T, locker lock.Locker, key, kind string) {
	t.Helper()
	_, err := locker.TryLock(testContext(t), key, 0)
	wantKind(t, err, kind)
}

func wantLaterToken(t *testing.T, token, earlier uint64) {
	t.Helper()
	if token <= earlier {
		t.Errorf("got token %d, want more than %d", token, earlier)
	}
}

type client interface {
	lock.Client
	lock.Queuer
}

// fixture is a running etcd or ZooKeeper ensemble.
type fixture struct {
	*env.Stack
	service *lock.Service
	servers []string
	// queueLen counts a lock's holder and waiters.
	queueLen func(t *testing.T, key string) int
}

// Session TTLs. shortSession is ZooKeeper's default minimum.
const (
	longSession  = 20 * time.Second
	shortSession = 4 * time.Second
)

// forEachService runs test against a three-node ensemble of each service.
func forEachService(t *testing.T, spec env.Spec, test func(t *testing.T, s *fixture)) {
	for name, start := range map[string]func(*testing.T, env.Spec) *fixture{"etcd": startEtcd,
		"zookeeper": startZooKeeper} {
		t.Run(name, func(t *testing.T) { test(t, start(t, spec)) })
	}
}

func startEtcd(t *testing.T, spec env.Spec) *fixture {
	s := startService(t, spec, etcd.Service)
	raw := rawEtcd(t, s.servers)
	s.queueLen = func(t *testing.T, key string) int {
		t.Helper()
		dir := prefix + url.PathEscape(key) + "/"
		return int(must(raw.Get(testContext(t), dir, clientv3.WithPrefix(), clientv3.WithCountOnly()))(t).Count)
	}
	return s
}

// startService starts a service, with three servers unless spec asks for fewer.
func startService(t *testing.T, spec env.Spec, service *lock.Service) *fixture {
	t.Helper()
	envtest.Long(t)
	spec.NoRedis, spec.Durability = true, env.Relaxed
	if spec.Services == nil {
		spec.Services = env.Services{service.ServerKind: 3}
	}
	stack := processtest.Start(t, spec)
	return &fixture{Stack: stack, service: service, servers: stack.Services[service.Name].Addrs}
}

func (s *fixture) connect(ctx context.Context, servers []string, session time.Duration) (client, error) {
	c, err := s.service.Open(ctx, env.Access{Addrs: servers}, lock.Options{Prefix: prefix, TTL: session})
	if err != nil {
		return nil, err
	}
	return c.(client), nil
}

// awaitLeader returns the leader once all nodes agree on it.
func (s *fixture) awaitLeader(t *testing.T) (leader string) {
	t.Helper()
	envtest.Eventually(t, "leader election", func() error {
		leader = envtest.Leader(t, s.Stack, s.service.ServerKind)
		if leader == "" {
			return env.ErrNoLeader
		}
		return nil
	})
	return leader
}

func rawEtcd(t *testing.T, endpoints []string) *clientv3.Client {
	t.Helper()
	raw := must(clientv3.New(clientv3.Config{
		Endpoints: endpoints, Logger: zap.NewNop(), DialTimeout: testTimeout,
	}))(t)
	t.Cleanup(func() { raw.Close() })
	return raw
}

func startZooKeeper(t *testing.T, spec env.Spec) *fixture {
	s := startService(t, spec, zookeeper.Service)
	raw := rawZooKeeper(t, s.servers)
	s.queueLen = func(t *testing.T, key string) int {
		t.Helper()
		var children []string
		envtest.Eventually(t, "reading the queue", func() (err error) {
			if _, err = raw.Sync("/"); err == nil {
				children, _, err = raw.Children(root + "/" + url.PathEscape(key))
			}
			if err == zk.ErrNoNode {
				return nil
			}
			return err
		})
		return len(children)
	}
	return s
}

func rawZooKeeper(t *testing.T, servers []string) *zk.Conn {
	t.Helper()
	conn, _, err := zk.Connect(servers, longSession, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

func (s *fixture) open(t *testing.T, session time.Duration) client {
	t.Helper()
	return s.openAt(t, s.servers, session)
}

func (s *fixture) openAt(t *testing.T, servers []string, session time.Duration) client {
	t.Helper()
	var c client
	envtest.Eventually(t, "opening a session", func() (err error) { // a cold JVM may be slow
		c, err = s.connect(t.Context(), servers, session)
		return err
	})
	t.Cleanup(func() { c.Close() }) // fails if the servers are down
	return c
}

// openProxied returns a client that partition can isolate.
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
		if n.Service == s.service.ServerKind {
			names = append(names, n.Name)
		}
	}
	return names
}

// partition holds all traffic of the openProxied clients without closing their
// connections. heal delivers it.
func (s *fixture) partition(t *testing.T) (heal func()) {
	t.Helper()
	for _, node := range s.nodes() {
		route := env.Route{From: env.Clients[0], To: node}
		noError(t, s.Network.Set(t.Context(), route, env.RouteState{HoldRequests: true, HoldReplies: true}))
	}
	return func() { noError(t, s.Network.Heal(t.Context())) }
}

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

// awaitResult waits for the result of lockAsync.
func awaitResult(t *testing.T, granted <-chan grant) grant {
	t.Helper()
	select {
	case g := <-granted:
		return g
	case <-time.After(testTimeout):
		t.Fatal("Lock does not return")
		return grant{}
	}
}

// awaitGrant is like awaitResult, and requires a lease.
func awaitGrant(t *testing.T, granted <-chan grant) lock.Lease {
	t.Helper()
	g := awaitResult(t, granted)
	noError(t, g.err)
	return g.lease
}

// awaitLoss waits until the holder learns that its lease is lost.
func awaitLoss(t *testing.T, lease lock.Lease) {
	t.Helper()
	select {
	case <-lease.Alive().Done():
	case <-time.After(testTimeout):
	}
	wantKind(t, context.Cause(lease.Alive()), "lost")
}

func (s *fixture) wantQueueLen(t *testing.T, key string, want int) {
	t.Helper()
	if got := s.queueLen(t, key); got != want {
		t.Errorf("queue length = %d, want %d", got, want)
	}
}

func (s *fixture) awaitQueueLen(t *testing.T, key string, want int) {
	t.Helper()
	envtest.Eventually(t, "queue of "+key, func() error {
		if got := s.queueLen(t, key); got != want {
			return fmt.Errorf("length = %d, want %d", got, want)
		}
		return nil
	})
}

// awaitLock retries while the client or the ensemble is still recovering from a fault.
func awaitLock(t *testing.T, c lock.Locker, key string) (lease lock.Lease) {
	t.Helper()
	envtest.Eventually(t, "locking "+key, func() (err error) {
		lease, err = c.TryLock(t.Context(), key, 0)
		return err
	})
	return lease
}
