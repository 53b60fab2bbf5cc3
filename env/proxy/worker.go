package proxy

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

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
	opCalibrate = "calibrate"
	opWatch     = "watch"
	opStop      = "stop"
)

type command struct {
	Op                  string
	OneWay, Jitter, RTT time.Duration
	Target              int
	State               State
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
	served := make(chan error, 1)
	go func() {
		served <- reexec.Serve(c, ctl.relay.Addrs(), func(o command) (any, error) { return ctl.handle(ctx, o) })
	}()
	select {
	case err := <-served:
		return errors.Join(err, ctl.close())
	case <-ctl.relay.Done(): // it failed
		return ctl.relay.Close()
	}
}

// controller executes commands in the proxy process.
type controller struct {
	relay   *relay
	targets probeTargets
	watch   *watch // nil if none is running
}

func newController(o Options) (*controller, error) {
	if len(o.Targets) == 0 {
		return nil, errors.New("no target")
	}
	r, err := newRelay(o)
	if err != nil {
		return nil, err
	}
	return &controller{relay: r, targets: probeTargets{proxied: r.Addrs()[0], direct: o.Targets[0], probe: o.Probe}}, nil
}

func (ctl *controller) close() error {
	if ctl.watch != nil {
		ctl.watch.stop()
	}
	return ctl.relay.Close()
}

func (ctl *controller) handle(ctx context.Context, o command) (any, error) {
	switch o.Op {
	case opDelay:
		ctl.relay.SetDelay(o.OneWay, o.Jitter)
		return nil, nil
	case opState:
		return nil, ctl.relay.SetState(o.Target, o.State)
	case opCalibrate:
		if err := ctl.checkProbe(); err != nil {
			return nil, err
		}
		runtime.GC()
		return ctl.calibrate(ctx, o.RTT)
	case opWatch:
		return nil, ctl.startWatch(ctx)
	case opStop:
		return ctl.stopWatch()
	}
	return nil, fmt.Errorf("unknown command %q", o.Op)
}

func (ctl *controller) checkProbe() error {
	if len(ctl.targets.probe.Request) == 0 {
		return errors.New("no RTT probe configured")
	}
	return nil
}

func (ctl *controller) startWatch(ctx context.Context) error {
	if err := ctl.checkProbe(); err != nil {
		return err
	}
	if ctl.watch != nil {
		return errors.New("RTT watch already running")
	}
	runtime.GC()
	ctl.watch = newWatch(ctx, ctl.targets)
	return nil
}

func (ctl *controller) stopWatch() (RTTStats, error) {
	if ctl.watch == nil {
		return RTTStats{}, errors.New("no RTT watch running")
	}
	t := ctl.watch.stop()
	ctl.watch = nil
	return t, nil
}
