package etcd

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// Service describes etcd as a lock service.
var Service = &lock.Service{
	ServerKind: Servers, Nodes: 3, Weight: 2. / 3,
	Path: "etcd", Summary: "an etcd key attached to the session's lease",
	Sessions: true, Tokens: true,
	Open: Open,
	Write: func(ctx context.Context, access env.Access, addr, prefix string) error {
		put := struct {
			Key []byte `json:"key"`
		}{[]byte(prefix + "probe")}
		return Call(ctx, access, addr, "/v3/kv/put", put, &struct{}{})
	},
	Observe: func(access env.Access, addr, prefix string) (lock.Observer, error) {
		client, err := clientv3.New(clientv3.Config{Endpoints: []string{addr}, Logger: zap.NewNop()})
		return observer{client, prefix}, err
	},
}

// observer looks for keys on one member.
type observer struct {
	client *clientv3.Client
	prefix string
}

func (o observer) Close() { _ = o.client.Close() }

// Locks lists the keys with a linearizable read.
func (o observer) Locks(ctx context.Context) ([]string, error) {
	reply, err := o.client.Get(ctx, o.prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	var names []string
	for _, kv := range reply.Kvs {
		names = append(names, string(kv.Key))
	}
	return names, nil
}
