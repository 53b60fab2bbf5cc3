package proxy

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"lockcost/env"
	"lockcost/env/reexec"
)

const workerName = "proxy"

// memoryBytes is the heap size at which the otherwise disabled GC runs.
const memoryBytes = 1 << 30

// Worker returns the proxy process, for reexec.Main.
func Worker() reexec.Worker { return reexec.NewWorker(workerName, run) }

// The commands of the control protocol.
const (
	opDelay     = "delay"
	opState     = "state"
	opRedirect  = "redirect"
	opCalibrate = "calibrate"
	opWatch     = "watch"
	opStop      = "stop"
)

type command struct {
	Op          string
	OneWay, RTT time.Duration
	Target      int
	State       State
	Addr        string
}

func run(ctx context.Context, o Options, c *reexec.Child) error {
	// One thread for the relay and one for the rest: more would spin and steal CPU from the
	// servers. GC is off because there is hardly any garbage.
	runtime.GOMAXPROCS(2)
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(memoryBytes)
	ctl, err := newController(o)
	if err != nil {
		return err
	}
	r := ctl.relay
	served := make(chan error, 1)
	go func() {
		served <- reexec.Serve(c, r.addrs, func(o command) (any, error) { return ctl.handle(ctx, o) })
	}()
	select {
	case err := <-served:
		return errors.Join(err, r.Close())
	case <-r.done: // the relay has failed
		return r.Close()
	}
}

func newController(o Options) (*controller, error) {
	if len(o.Targets) == 0 {
		return nil, errors.New("no target")
	}
	r, err := newRelay(o)
	if err != nil {
		return nil, err
	}
	return &controller{
		relay: r, targets: probeTargets{proxied: r.addrs[0], direct: o.Targets[0], probe: o.Probe},
		stopWatch: func() env.RTT { return env.RTT{} },
	}, nil
}

func (ctl *controller) handle(ctx context.Context, o command) (any, error) {
	switch o.Op {
	case opDelay:
		ctl.relay.SetDelay(o.OneWay)
		return nil, nil
	case opState:
		return nil, ctl.relay.SetState(o.Target, o.State)
	case opRedirect:
		return nil, ctl.relay.Redirect(o.Target, o.Addr)
	case opCalibrate:
		runtime.GC()
		return ctl.calibrate(ctx, o.RTT)
	case opWatch:
		ctl.stopWatch()
		runtime.GC()
		ctl.stopWatch = watch(ctx, ctl.targets)
		return nil, nil
	case opStop:
		return ctl.stopWatch(), nil
	}
	return nil, fmt.Errorf("unknown command %q", o.Op)
}
