package session_test

import (
	"bufio"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
)

// concurrency.Mutex grants the same lock to two callers of one session; this package must
// not.
func TestEtcd_ExclusionWithinSession(t *testing.T) {
	s := startEtcd(t, env.Spec{Services: env.Services{etcd.Servers: 1}})
	session := must(concurrency.NewSession(rawEtcd(t, s.servers)))(t)
	for range 2 {
		if err := concurrency.NewMutex(session, prefix+"mutex").TryLock(testContext(t)); err != nil {
			t.Fatalf("concurrency.Mutex now excludes within a session and could replace ours: %v", err)
		}
	}
	locker := s.open(t, longSession)
	lease := must(locker.TryLock(testContext(t), t.Name(), 0))(t)
	wantRefused(t, locker, t.Name(), "held")
	noError(t, lease.Unlock(testContext(t)))
}

// Acquire and release take one transaction each.
func TestEtcd_RequestCount(t *testing.T) {
	s := startEtcd(t, env.Spec{})
	locker := s.open(t, longSession)
	count := func() (txns, others int) {
		for _, at := range s.servers {
			a, b := etcdRequests(t, at)
			txns, others = txns+a, others+b
		}
		return txns, others
	}
	var lease lock.Lease
	for _, c := range []struct {
		name string
		txns int
		do   func() error
	}{
		{"TryLock", 1, func() (err error) { lease, err = locker.TryLock(testContext(t), t.Name(), 0); return err }},
		{"contended TryLock", 1, func() error { wantRefused(t, locker, t.Name(), "held"); return nil }},
		{"Unlock", 1, func() error { return lease.Unlock(testContext(t)) }},
		{"Lock", 1, func() (err error) { lease, err = locker.Lock(testContext(t), t.Name(), 0); return err }},
	} {
		txns, others := count()
		if err := c.do(); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		txnsAfter, othersAfter := count()
		if txnsAfter-txns != c.txns || othersAfter != others {
			t.Errorf("%s: %d transactions and %d other requests, want %d and none",
				c.name, txnsAfter-txns, othersAfter-others, c.txns)
		}
	}
}

// etcdRequests returns how many transactions and other KV requests a member has handled.
func etcdRequests(t *testing.T, addr string) (txns, others int) {
	t.Helper()
	reply := must(http.Get("http://" + addr + "/metrics"))(t)
	defer reply.Body.Close()
	for lines := bufio.NewScanner(reply.Body); lines.Scan(); {
		name, value, _ := strings.Cut(lines.Text(), "} ")
		if !strings.HasPrefix(name, "grpc_server_handled_total{") ||
			!strings.Contains(name, `grpc_service="etcdserverpb.KV"`) {
			continue
		}
		n := must(strconv.ParseFloat(value, 64))(t)
		if strings.Contains(name, `grpc_method="Txn"`) {
			txns += int(n)
		} else {
			others += int(n)
		}
	}
	return txns, others
}

// Errors name the missing permission.
func TestEtcd_Permissions(t *testing.T) {
	s := startEtcd(t, env.Spec{Services: env.Services{etcd.Servers: 1}})
	raw := rawEtcd(t, s.servers)
	ctx := testContext(t)
	must(raw.UserAdd(ctx, "root", "r00t"))(t)
	must(raw.UserGrantRole(ctx, "root", "root"))(t)
	for _, name := range []string{"reader", "locker", "nobody"} {
		must(raw.UserAdd(ctx, name, "secret"))(t)
		must(raw.RoleAdd(ctx, name))(t)
		must(raw.UserGrantRole(ctx, name, name))(t)
	}
	end := clientv3.GetPrefixRangeEnd(prefix)
	must(raw.RoleGrantPermission(ctx, "reader", prefix, end, clientv3.PermissionType(clientv3.PermRead)))(t)
	must(raw.RoleGrantPermission(ctx, "locker", prefix, end, clientv3.PermissionType(clientv3.PermReadWrite)))(t)
	must(raw.AuthEnable(ctx))(t)
	for _, c := range []struct{ user, password, kind, want string }{
		{"locker", "secret", "", ""},
		{"reader", "secret", "etcd-noperm", "readwrite --prefix " + prefix},
		{"nobody", "secret", "etcd-noperm", "readwrite --prefix " + prefix},
		{"locker", "wrong", "etcd-noauth", s.servers[0]},
		{"", "", "etcd-noauth", s.servers[0]},
	} {
		access := env.Access{Addrs: s.servers, Username: c.user, Password: c.password}
		client, err := etcd.Open(ctx, access, lock.Options{Prefix: prefix})
		if err == nil {
			err = errors.Join(client.Check(ctx), client.Close())
		}
		if lock.Kind(err) != c.kind || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v (%s), want %q (%s)", c.user, err, lock.Kind(err), c.want, c.kind)
		}
	}
}
