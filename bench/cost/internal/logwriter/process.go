package logwriter

import (
	"context"
	"runtime"
	"runtime/debug"

	"lockcost/env/placement"
	"lockcost/env/reexec"
	"lockcost/results/hlog"
)

const workerName = "log writer"

// Worker returns the helper process that New starts.
func Worker() reexec.Worker { return reexec.NewWorker(workerName, run) }

// request asks the process to write an interval or to finish the run. The reply is the
// log's new end offset.
type request struct {
	Log     hlog.RunLog
	Entry   *hlog.Entry // nil to finish the run
	Backlog int         // intervals still queued
}

// maxIdleBacklog is the backlog at which the process leaves idle priority, so that busy
// servers cannot starve it.
const maxIdleBacklog = 10

func (req request) do() (end int64, err error) {
	if req.Entry == nil {
		return req.Log.End, req.Log.Sync()
	}
	return req.Log.Write(*req.Entry)
}

// gcPercent makes the process collect garbage once every few seconds,
// instead of several times a second.
const gcPercent = 800

func run(_ context.Context, _ struct{}, c *reexec.Child) error {
	debug.SetGCPercent(gcPercent)
	runtime.LockOSThread() // the priority is set for this thread
	policy := placement.Idle
	return reexec.Serve(c, nil, func(req request) (any, error) {
		want := placement.Idle
		if req.Backlog >= maxIdleBacklog {
			want = placement.Normal
		}
		if want != policy {
			policy = want
			_ = placement.ConfigureThread(nil, policy) // on systems without priorities the thread stays as it is
		}
		return req.do()
	})
}
