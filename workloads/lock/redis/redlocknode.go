package redis

import (
	"context"

	"github.com/go-redsync/redsync/v4"
	redsyncredis "github.com/go-redsync/redsync/v4/redis"

	"lockcost/workloads/pool"
)

// redsyncRelease is redsync's unlock script, which is preloaded with ours. redsync does
// not export it, so it is captured from a recording connection.
var redsyncRelease = func() script {
	var recorder scriptRecorder
	_, _ = redsync.New(&recorder).NewMutex("").Unlock()
	return script{source: recorder.Src, sha: recorder.Hash}
}()

// scriptRecorder is a redsync pool that records the script instead of running it.
type scriptRecorder struct{ redsyncredis.Script }

func (s *scriptRecorder) Get(context.Context) (redsyncredis.Conn, error) {
	return recordingConn{recorder: s}, nil
}

type recordingConn struct {
	redsyncredis.Conn // nil, because no other method is called
	recorder          *scriptRecorder
}

func (k recordingConn) Close() error { return nil }
func (k recordingConn) Eval(script *redsyncredis.Script, _ ...any) (any, error) {
	k.recorder.Script = *script
	return int64(0), nil
}

// redlockNode is a pool from which redsync takes a client's connections.
type redlockNode struct {
	client *Client
	pool   redsyncredis.Pool
}

// Get reserves a connection.
//
// Nodes are contacted concurrently and a pool.Trace is not safe for that, so only
// Client.PoolWait records the wait.
func (n redlockNode) Get(ctx context.Context) (redsyncredis.Conn, error) {
	var trace pool.Trace
	server, err := n.client.enter(pool.WithTrace(ctx, &trace), "")
	if err != nil {
		return nil, err
	}
	cancel := func() {}
	if trace.Wait > 0 { // otherwise a short deadline is Redlock's own timeout for a node
		ctx, cancel = n.client.replyContext(ctx)
	}
	conn, err := n.pool.Get(ctx)
	if err != nil {
		cancel()
		server.leave()
		return nil, err
	}
	return redlockConn{Conn: conn, server: server, cancel: cancel}, nil
}

// redlockConn frees its connection when it is closed.
type redlockConn struct {
	redsyncredis.Conn
	server *node
	cancel func()
}

func (c redlockConn) Close() error {
	defer c.server.leave()
	defer c.cancel()
	return c.Conn.Close()
}
