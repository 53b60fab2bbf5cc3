package redis

import (
	"context"
	"time"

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
// Client.PoolWait records the wait. Requests honor ctx's deadline but not its
// cancellation: with FailFast, redsync cancels ctx once it has a quorum, which would abort
// releases in flight.
func (n redlockNode) Get(ctx context.Context) (redsyncredis.Conn, error) {
	deadline, ok := ctx.Deadline()
	if !ok {
		deadline = time.Now().Add(n.client.readTimeout)
	}
	nodeCtx, cancel := context.WithDeadline(pool.WithTrace(context.WithoutCancel(ctx), new(pool.Trace)), deadline)
	if err := n.client.enter(nodeCtx); err != nil {
		cancel()
		return nil, err
	}
	conn, err := n.pool.Get(nodeCtx)
	if err != nil {
		cancel()
		n.client.leave()
		return nil, err
	}
	return redlockConn{Conn: conn, client: n.client, cancel: cancel}, nil
}

// redlockConn frees its connection when it is closed.
type redlockConn struct {
	redsyncredis.Conn
	client *Client
	cancel context.CancelFunc
}

func (c redlockConn) Close() error {
	err := c.Conn.Close()
	c.client.leave()
	c.cancel()
	return err
}
