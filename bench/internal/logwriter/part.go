package logwriter

import (
	"context"
	"encoding/json"
	"runtime"
	"runtime/debug"

	"lockcost/env/placement"
	"lockcost/env/reexec"
	"lockcost/results/hlog"
)

const partName = "scribe"

// Part returns the part of the program that New starts as a process.
func Part() reexec.Part { return reexec.Part{Name: partName, Run: run} }

// order asks the process to write a second, or to finish the run. The process
// answers with the new end of the log.
type order struct {
	Log    hlog.RunLog
	Second *hlog.Second // nil to finish the run
	Behind int          // how many more seconds are waiting
}

// farBehind is how many seconds may wait before the process no longer yields to
// the servers. If they use all of their CPUs, it would otherwise never run.
const farBehind = 10

func (o order) do() (end int64, err error) {
	if o.Second == nil {
		return o.Log.End, o.Log.Sync()
	}
	return o.Log.Write(*o.Second)
}

// garbagePercent makes the process collect garbage once every few seconds,
// instead of several times a second.
const garbagePercent = 800

func run(_ context.Context, c *reexec.Child) error {
	debug.SetGCPercent(garbagePercent)
	var nothing struct{}
	if err := c.Config(&nothing); err != nil {
		return err
	}
	if err := c.Ready(nothing); err != nil {
		return err
	}
	runtime.LockOSThread() // the priority is set for this thread
	policy := placement.Yielding
	return c.Serve(func(request json.RawMessage) (any, error) {
		var o order
		if err := json.Unmarshal(request, &o); err != nil {
			return nil, err
		}
		due := placement.Yielding
		if o.Behind >= farBehind {
			due = placement.Ordinary
		}
		if due != policy {
			policy = due
			_ = placement.ThreadAs(nil, policy) // on systems without priorities the thread stays as it is
		}
		return o.do()
	})
}
