package session_test

import (
	"bufio"
	"context"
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
	s := startEtcd(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}, Durability: env.Relaxed})
	session := must(concurrency.NewSession(rawEtcd(t, s.servers, "", "")))(t)
	for range 2 {
		if err := concurrency.NewMutex(session, prefix+"mutex").TryLock(testContext(t)); err != nil {
			t.Fatalf("concurrency.Mutex now excludes within a session and could replace ours: %v", err)
		}
	}
	locker := s.open(t, longSession)
	lease := must(locker.TryLock(testContext(t), t.Name(), 0))(t)
	if _, err := locker.TryLock(testContext(t), t.Name(), 0); err != lock.ErrHeld {
		t.Errorf("second lock on one session: %v, want ErrHeld", err)
	}
	if err := lease.Unlock(testContext(t)); err != nil {
		t.Error(err)
	}
}

// Acquire and release take one transaction each.
func TestEtcd_RequestCount(t *testing.T) {
	s := startEtcd(t, env.Spec{NoRedis: true, Durability: env.Relaxed})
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
		{"contended TryLock", 1, func() error {
			if _, err := locker.TryLock(testContext(t), t.Name(), 0); err != lock.ErrHeld {
				return err
			}
			return nil
		}},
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
	s := startEtcd(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}, Durability: env.Relaxed})
	raw := rawEtcd(t, s.servers, "", "")
	ctx := testContext(t)
	for _, do := range []func() error{
		func() error { _, err := raw.UserAdd(ctx, "root", "r00t"); return err },
		func() error { _, err := raw.UserGrantRole(ctx, "root", "root"); return err },
		func() error { return addEtcdUser(ctx, raw, "reader", clientv3.PermissionType(clientv3.PermRead)) },
		func() error { return addEtcdUser(ctx, raw, "locker", clientv3.PermissionType(clientv3.PermReadWrite)) },
		func() error { return addEtcdUser(ctx, raw, "nobody", -1) },
		func() error { _, err := raw.AuthEnable(ctx); return err },
	} {
		if err := do(); err != nil {
			t.Fatal(err)
		}
	}
	options := lock.Options{Prefix: prefix}
	for user, c := range map[string]struct{ kind, want string }{
		"reader": {"etcd-noperm", "may not write"},
		"nobody": {"etcd-noperm", "may not read"},
		"locker": {},
	} {
		client, err := etcd.Open(ctx, env.Access{Addrs: s.servers, Username: user, Password: "secret"}, options)
		if err != nil {
			t.Errorf("%s: %v", user, err)
			continue
		}
		err = client.Check(ctx)
		if lock.Kind(err) != c.kind || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v (%s), want %q (%s)", user, err, lock.Kind(err), c.want, c.kind)
		}
		if user == "reader" {
			if _, err := client.TryLock(ctx, "key", 0); lock.Kind(err) != "etcd-noperm" {
				t.Errorf("lock by %s: got %v (%s), want etcd-noperm", user, err, lock.Kind(err))
			}
		}
		if err := client.Close(); err != nil {
			t.Errorf("%s: %v", user, err)
		}
	}
	_, err := etcd.Open(ctx, env.Access{Addrs: s.servers, Username: "locker", Password: "wrong"}, options)
	if lock.Kind(err) != "etcd-noauth" || !strings.Contains(err.Error(), s.servers[0]) {
		t.Errorf("wrong password: got %v (%s), want etcd-noauth that names %s", err, lock.Kind(err), s.servers[0])
	}
	if client, err := etcd.Open(ctx, env.Access{Addrs: s.servers}, options); err == nil {
		if err = client.Check(ctx); err == nil || lock.Kind(err) != "etcd-noauth" {
			t.Errorf("without a user: got %v (%s), want etcd-noauth", err, lock.Kind(err))
		}
		client.Close()
	} else if lock.Kind(err) != "etcd-noauth" {
		t.Errorf("without a user: got %v (%s), want etcd-noauth", err, lock.Kind(err))
	}
}

// addEtcdUser adds a user with a permission on the test prefix; a negative one means none.
func addEtcdUser(ctx context.Context, raw *clientv3.Client, name string, permission clientv3.PermissionType) error {
	_, err := raw.UserAdd(ctx, name, "secret")
	_, err2 := raw.RoleAdd(ctx, name)
	_, err3 := raw.UserGrantRole(ctx, name, name)
	if permission >= 0 {
		_, err4 := raw.RoleGrantPermission(ctx, name, prefix, clientv3.GetPrefixRangeEnd(prefix), permission)
		err = errors.Join(err, err4)
	}
	return errors.Join(err, err2, err3)
}
