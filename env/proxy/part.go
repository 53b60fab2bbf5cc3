package proxy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"
	"time"

	"lockcost/env/reexec"
)

const workerName = "link"

// memoryBytes is the memory at which the links' process collects garbage after
// all.
const memoryBytes = 1 << 30

// Worker is the part of the program that Start runs.
func Worker() reexec.Worker { return reexec.Worker{Name: workerName, Run: run} }

// The orders that the part accepts.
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

func run(ctx context.Context, c *reexec.Child) error {
	// Use one thread for the relay and one for everything else, because with
	// more threads Go's runtime looks for work and takes time from the servers.
	// Do not collect garbage during measurements; there is hardly any.
	runtime.GOMAXPROCS(2)
	debug.SetGCPercent(-1)
	debug.SetMemoryLimit(memoryBytes)
	var o Options
	if err := c.Config(&o); err != nil {
		return err
	}
	h, err := newController(o)
	if err != nil {
		return err
	}
	if err := c.Ready(h.relay.Addrs()); err != nil {
		return errors.Join(err, h.close())
	}
	served := make(chan error, 1)
	go func() {
		served <- c.Serve(func(request json.RawMessage) (any, error) { return h.handle(ctx, request) })
	}()
	select {
	case err := <-served:
		return errors.Join(err, h.close())
	case <-h.relay.Done(): // it failed
		return h.relay.Close()
	}
}

// controller is the relay of a process and its measurements.
type controller struct {
	relay   *relay
	targets probeTargets
	watch   *watch // nil if none is running
}

func newController(o Options) (*controller, error) {
	if len(o.Targets) == 0 {
		return nil, errors.New("no target")
	}
	r, err := newRelay(o.Targets)
	if err != nil {
		return nil, err
	}
	return &controller{relay: r, targets: probeTargets{proxied: r.Addrs()[0], direct: o.Targets[0], probe: o.Probe}}, nil
}

func (h *controller) close() error {
	if h.watch != nil {
		h.watch.stop()
	}
	return h.relay.Close()
}

func (h *controller) handle(ctx context.Context, request json.RawMessage) (any, error) {
	var o command
	if err := json.Unmarshal(request, &o); err != nil {
		return nil, err
	}
	switch o.Op {
	case opDelay:
		h.relay.SetDelay(o.OneWay, o.Jitter)
		return nil, nil
	case opState:
		return nil, h.relay.SetState(o.Target, o.State)
	case opCalibrate:
		if err := h.checkProbe(); err != nil {
			return nil, err
		}
		runtime.GC()
		return h.calibrate(ctx, o.RTT)
	case opWatch:
		return nil, h.startWatch(ctx)
	case opStop:
		return h.stopWatch()
	}
	return nil, fmt.Errorf("no such order: %s", request)
}

func (h *controller) checkProbe() error {
	if len(h.targets.probe.Request) == 0 {
		return errors.New("there is no probe to measure round trips with")
	}
	return nil
}

func (h *controller) startWatch(ctx context.Context) error {
	if err := h.checkProbe(); err != nil {
		return err
	}
	if h.watch != nil {
		return errors.New("round trips are being watched already")
	}
	runtime.GC()
	h.relay.ResetDelays()
	h.watch = newWatch(ctx, h.targets)
	return nil
}

func (h *controller) stopWatch() (RTTStats, error) {
	if h.watch == nil {
		return RTTStats{}, errors.New("round trips are not being watched")
	}
	t := h.watch.stop()
	h.watch = nil
	t.Upstream, t.Downstream = h.relay.Delays()
	return t, nil
}
