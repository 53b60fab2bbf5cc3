package zookeeper

import (
	"context"
	"slices"
	"time"

	"github.com/go-zookeeper/zk"
	"golang.org/x/sync/errgroup"

	"lockcost/env"
	"lockcost/workloads/lock"
)

// Service describes ZooKeeper as a lock service.
var Service = &lock.Service{
	ServerKind: Servers, Nodes: 3, Weight: 3, WarmupTarget: "ZooKeeper's JVMs",
	Path: "zookeeper", Summary: "an ephemeral sequential znode, as in Curator's InterProcessMutex",
	Sessions: true, Tokens: true,
	FailoverSession: time.Second, // 500 ms ticks detect a failed leader after 2.5 s instead of 10
	Open:            Open,
	Write:           write,
	Observe: func(_ env.Access, addr, prefix string) (lock.Observer, error) {
		return &observer{conn: connect(addr), root: root(prefix)}, nil
	},
}

// observerSession is the session timeout for clients that only observe or test
// a server.
const observerSession = 30 * time.Second

// connect starts to connect to a server and does not wait.
func connect(addr string) *zk.Conn {
	// This fails only without an address.
	conn, _, _ := zk.Connect([]string{addr}, observerSession, zk.WithLogInfo(false), zk.WithLogger(nopLogger{}))
	return conn
}

// write creates an ephemeral znode through one server.
func write(ctx context.Context, _ env.Access, addr, _ string) error {
	conn := connect(addr)
	defer func() { go conn.Close() }()
	_, err := withContext(ctx, func() (string, error) {
		return conn.Create("/lockcost-probe-", nil, zk.FlagEphemeralSequential, openACL)
	})
	return err
}

// observer looks for nodes on one server.
type observer struct {
	conn *zk.Conn
	root string
}

// Close does not wait, because that takes a second if the server is silent.
func (o *observer) Close() { go o.conn.Close() }

const readConcurrency = 32

// Locks lists the locks with a non-empty queue. Empty containers linger for a while.
func (o *observer) Locks(ctx context.Context) ([]string, error) {
	return withContext(ctx, func() ([]string, error) {
		if _, err := o.conn.Sync(o.root); err != nil { // a follower may lag
			return nil, err
		}
		names, _, err := o.conn.Children(o.root)
		if err != nil {
			return nil, ignore(err, zk.ErrNoNode)
		}
		var g errgroup.Group
		g.SetLimit(readConcurrency)
		for i, name := range names {
			g.Go(func() error {
				children, _, err := o.conn.Children(o.root + "/" + name)
				if len(children) == 0 {
					names[i] = ""
				}
				return ignore(err, zk.ErrNoNode)
			})
		}
		err = g.Wait()
		return slices.DeleteFunc(names, func(name string) bool { return name == "" }), err
	})
}
