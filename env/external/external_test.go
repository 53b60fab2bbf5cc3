package external_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
)

// secret is the password in these tests. No error may contain it.
const secret = "Secret%sss"

// escaped is secret as it is written in a URL.
const escaped = "Secret%25sss"

// wantError checks that p does not start, and that the error is one line with all
// of want and without a password.
func wantError(t *testing.T, p external.Backend, spec env.Spec, want ...string) {
	t.Helper()
	s, err := p.Start(t.Context(), spec)
	if err == nil {
		t.Fatalf("got stack %+v, want an error", s)
	}
	text := err.Error()
	for _, w := range want {
		if !strings.Contains(text, w) {
			t.Errorf("got %q, want it to contain %q", text, w)
		}
	}
	if strings.Contains(text, "\n") {
		t.Errorf("got %q, want one line", text)
	}
	if strings.Contains(text, "Secret") || strings.Contains(text, "sss") {
		t.Errorf("the error leaks the password: %s", text)
	}
}

func start(t *testing.T, p external.Backend, spec env.Spec) *env.Stack {
	t.Helper()
	return envtest.StartWith(t, p, spec, processtest.SkipIfMissing)
}

func unusedAddr(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// do runs a command on one Redis.
func do(t *testing.T, addr string, args ...any) {
	t.Helper()
	c := redis.NewClient(env.Redis{}.Options(addr))
	defer c.Close()
	if err := c.Do(t.Context(), args...).Err(); err != nil {
		t.Fatalf("%v: %v", args, err)
	}
}

func TestStart_FullStack(t *testing.T) {
	t.Parallel()
	spec := env.Spec{Replicas: 2, Sentinels: 3, Ledger: true}
	stack := processtest.Start(t, spec)
	r := stack.Redis
	r.Replicas = nil // only a cluster names them
	stack.Nodes = slices.DeleteFunc(slices.Clone(stack.Nodes), func(n env.Node) bool {
		return strings.HasPrefix(n.Name, "replica")
	})
	for _, primary := range []string{r.Primary, ""} {
		p := external.Backend{Redis: primary, Sentinels: r.Sentinels, Ledger: stack.Ledger}
		s := start(t, p, spec)
		r.Limiter = s.Redis.Limiter // only the user's servers have one
		if fmt.Sprint(s.Redis) != fmt.Sprint(r) || s.Ledger != stack.Ledger || !slices.EqualFunc(s.Nodes, stack.Nodes,
			func(n, want env.Node) bool { want.PID = 0; return n == want }) {
			t.Errorf("primary %q: got %+v, want %+v without PIDs", primary, s, stack)
		}
	}
}

func TestStart_MissingServers(t *testing.T) {
	wantError(t, external.Backend{}, env.Spec{}, "no Redis")
	wantError(t, external.Backend{Redis: "h:1"}, env.Spec{Sentinels: 1}, "no Sentinels")
	wantError(t, external.Backend{Redis: "h:1"}, env.Spec{Ledger: true}, "no ledger")
}

func TestCheck_MalformedAddress(t *testing.T) {
	const user = "redis://:" + escaped + "@"
	for _, c := range []struct {
		want string
		p    external.Backend
	}{
		{"want host:port", external.Backend{Redis: "user:" + secret + "@h:1"}},
		{"want host:port", external.Backend{Redis: "http://:" + escaped + "@h:1"}},
		{"want host:port", external.Backend{Redis: user + "/tmp/r.sock"}},
		{"want host:port", external.Backend{Redis: user + "h:1/first"}},
		{"rediss://:password@", external.Backend{Redis: "rediss://" + escaped + "@h:1"}},
		{"parameters are not supported", external.Backend{Redis: user + "h:1?pool=sss"}},
		{"put it in the primary's address", external.Backend{Redis: "h:1", RedlockNodes: []string{user + "h:2"}}},
		{"Sentinel 2: all servers must have the same user and password",
			external.Backend{Sentinels: []string{user + "h:2", "redis://:x" + escaped + "@h:3"}}},
		{"Sentinel 2: missing host", external.Backend{Sentinels: []string{"h:1", ""}}},
	} {
		wantError(t, c.p, env.Spec{}, c.want)
	}
}

func TestCheck_SharedCredentials(t *testing.T) {
	p := external.Backend{Redis: "redis://clerk:" + escaped + "@h:1",
		RedlockNodes: []string{"redis://:" + escaped + "@h:2", "h:3"}}
	if err := p.Check(); err != nil {
		t.Error(err)
	}
	p.RedlockNodes = append(p.RedlockNodes, "redis://other:"+escaped+"@h:4")
	wantError(t, p, env.Spec{}, "Redlock node 3", "the same user and password")
}

func TestStart_UnescapedPassword(t *testing.T) {
	for _, password := range []string{"Secret/sss", "Secret?sss", "Secret#sss", "Ge@heim/w?sss", "Secret%sss",
		"6379#sss"} {
		url := "://:" + password + "@h:1"
		for _, p := range []external.Backend{
			{Redis: "redis" + url},
			{Redis: "h:1", Sentinels: []string{"redis" + url}},
			{Redis: "h:1", RedlockNodes: []string{"redis" + url}},
			{Redis: "h:1", Services: map[*env.ServerKind][]string{etcd.Servers: {"http" + url}}},
		} {
			wantError(t, p, env.Spec{}, "address", "/ as %2F")
		}
	}
}

func TestStart_Unreachable(t *testing.T) {
	addr := unusedAddr(t)
	wantError(t, external.Backend{Redis: addr}, env.Spec{}, addr, "is unreachable")
	wantError(t, external.Backend{Redis: "redis://:" + escaped + "@" + addr}, env.Spec{}, addr, "is unreachable")
	wantError(t, external.Backend{Sentinels: []string{addr}}, env.Spec{}, "Sentinel at "+addr, "is unreachable")
	wantError(t, external.Backend{Redis: "no-such-host.invalid:1"}, env.Spec{}, "no-such-host.invalid")
}

func TestStart_Password(t *testing.T) {
	t.Parallel()
	addr := processtest.Redis(t, "requirepass "+secret)
	wantError(t, external.Backend{Redis: addr}, env.Spec{}, addr, "requires a password")
	wantError(t, external.Backend{Redis: "redis://:x" + escaped + "@" + addr}, env.Spec{}, addr, "rejects")
	wantError(t, external.Backend{Redis: "redis://:" + escaped + "@" + addr + "/99"}, env.Spec{}, addr, "no database")
	found := start(t, external.Backend{Redis: "redis://:" + escaped + "@" + addr + "/3"}, env.Spec{})
	if r := found.Redis; r.Primary != addr || r.Password != secret || r.DB != 3 || found.Nodes[0].Addr != addr {
		t.Errorf("found %+v, want %s with its password and database 3", found, addr)
	}
}

func TestStart_RestrictedUser(t *testing.T) {
	addr := processtest.Redis(t, "user clerk on >"+secret+" ~* +@all -config")
	found := start(t, external.Backend{Redis: "redis://clerk:" + escaped + "@" + addr}, env.Spec{})
	if settings := envtest.Inspect(t, found)[0].Settings; len(settings) != 0 {
		t.Errorf("without CONFIG: got the settings %v, want none", settings)
	}
}

func TestStart_WrongRole(t *testing.T) {
	t.Parallel()
	s := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1})
	other := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1})
	primary, replica, sentinel := s.Redis.Primary, s.Redis.Replicas[0], s.Redis.Sentinels[0]
	wantError(t, external.Backend{Redis: replica}, env.Spec{}, replica, "is a replica of "+primary)
	wantError(t, external.Backend{Redis: sentinel}, env.Spec{}, sentinel, "is a Sentinel")
	wantError(t, external.Backend{Redis: primary}, env.Spec{Replicas: 2}, primary, "1 replica online", "needs 2")
	wantError(t, external.Backend{Redis: primary, Sentinels: other.Redis.Sentinels}, env.Spec{},
		other.Redis.Sentinels[0], ", not "+primary)
	wantError(t, external.Backend{Redis: primary, Sentinels: []string{replica}}, env.Spec{}, replica, "is not a Sentinel")
	wantError(t, external.Backend{Sentinels: []string{sentinel}, MasterName: "orders"}, env.Spec{},
		sentinel, "no primary named orders", "--master-name")
}

func TestStart_LedgerErrors(t *testing.T) {
	s := processtest.Start(t, env.Spec{Ledger: true})
	try := func(change func(*mysql.Config), want ...string) {
		t.Helper()
		c, err := mysql.ParseDSN(s.Ledger)
		if err != nil {
			t.Fatal(err)
		}
		change(c)
		wantError(t, external.Backend{Redis: s.Redis.Primary, Ledger: c.FormatDSN()}, env.Spec{Ledger: true}, want...)
	}
	try(func(c *mysql.Config) { c.Passwd = secret }, "Access denied")
	try(func(c *mysql.Config) { c.DBName = "absent" }, "absent")
	addr := unusedAddr(t)
	try(func(c *mysql.Config) { c.Addr = addr }, "ledger at "+addr, "unreachable")
	try(func(c *mysql.Config) { c.Addr = "no-such-host.invalid:1" }, "no-such-host.invalid")
	wantError(t, external.Backend{Redis: s.Redis.Primary, Ledger: "user:" + secret}, env.Spec{}, "malformed")
	ledger := s.Nodes[len(s.Nodes)-1].Addr
	wantError(t, external.Backend{Redis: ledger}, env.Spec{}, ledger)
	wantError(t, external.Backend{Redis: s.Redis.Primary, Ledger: "postgres://app@" + ledger + "/db"}, env.Spec{},
		ledger, "check that a postgres server")
	if err := env.ExecLedger(t.Context(), s.Ledger, "SET GLOBAL require_secure_transport = 1"); err != nil {
		t.Fatal(err)
	}
	try(func(*mysql.Config) {}, "requires TLS", "tls=true")
}

func TestStart_Canceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (external.Backend{Redis: unusedAddr(t)}).Start(ctx, env.Spec{}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

func TestStart_UserWithoutPassword(t *testing.T) {
	t.Parallel()
	const user = "user bench on nopass ~* &* +@all"
	addr := processtest.Redis(t, user, "user other on >"+secret+" ~* +@all")
	sentinel := processtest.Sentinel(t, user, "sentinel monitor mymaster "+configAddr(addr)+" 1")
	p := external.Backend{Redis: "redis://bench:@" + addr, Sentinels: []string{"redis://bench:@" + sentinel}}
	r := start(t, p, env.Spec{}).Redis
	for _, o := range []*redis.Options{r.Options(addr), r.SentinelOptions(sentinel)} {
		c := redis.NewClient(o)
		defer c.Close()
		if got, err := c.Do(t.Context(), "acl", "whoami").Text(); got != "bench" {
			t.Errorf("%s: got the user %q and %v, want bench", o.Addr, got, err)
		}
	}
	wantError(t, external.Backend{Redis: "redis://other:@" + addr}, env.Spec{}, "rejects the user or password")
}

func TestStart_ReplicaIsSynchronizing(t *testing.T) {
	t.Parallel()
	primary := processtest.Redis(t, "repl-diskless-sync yes", "repl-diskless-sync-delay 600")
	processtest.Redis(t, "replicaof "+strings.Replace(primary, ":", " ", 1))
	client := envtest.Client(t, &env.Stack{}, primary)
	envtest.Eventually(t, "the replica's connection", func() error {
		info, _ := env.ReadInfo(t.Context(), client)
		return env.CheckFields(info, map[string]string{"connected_slaves": "1"})
	})
	wantError(t, external.Backend{Redis: primary}, env.Spec{Replicas: 1}, "0 replicas online", "still synchronizing")
}
