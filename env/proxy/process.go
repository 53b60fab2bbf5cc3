// Package proxy is a TCP proxy that injects latency and network faults.
//
// It runs in a separate process, off the driver's CPUs, or else in that of a driver that polls anyway. It has one
// listener per target. It can calibrate its delay to a requested RTT and monitor the RTT that it actually adds.
// Faults are set per target, and need Linux: see State.
package proxy

import (
	"context"
	"os"
	"time"

	"lockcost/env"
	"lockcost/env/reexec"
)

// Process is a running proxy.
type Process struct {
	host
	PID        int // of the process in which it runs
	addrs      []string
	calibrated map[time.Duration]Calibration
}

// A host runs the relay and its controller. It is a reexec.Process or a local.
type host interface {
	Call(ctx context.Context, request, reply any) error
	Done() <-chan struct{}
	Close() error
}

// Start starts a proxy with no delay. The program must pass Worker to reexec.Main.
func Start(ctx context.Context, o Options) (*Process, error) {
	p := &Process{calibrated: make(map[time.Duration]Calibration)}
	if o.InProcess {
		ctl, err := newController(o)
		if err != nil {
			return nil, err
		}
		p.host, p.PID, p.addrs = local{ctl}, os.Getpid(), ctl.relay.addrs
		return p, nil
	}
	// It has a short time slice, because server load does not slow down a real network.
	options := reexec.Options{Worker: workerName, Config: o, CPUs: o.CPUs, ShortSlice: true}
	child, err := reexec.Start(ctx, options, &p.addrs)
	if err != nil {
		return nil, err
	}
	p.host, p.PID = child, child.PID
	return p, nil
}

// Addr returns the host:port that clients of the i-th target dial.
func (p *Process) Addr(i int) string { return p.addrs[i] }

// SetDelay delays all data that is read from now on by oneWay in each direction.
// Order is preserved and throughput is not limited.
func (p *Process) SetDelay(ctx context.Context, oneWay time.Duration) error {
	return p.Call(ctx, command{Op: opDelay, OneWay: oneWay}, nil)
}

const stateTimeout = 10 * time.Second

// SetState sets the faults for the target with this index. When it returns, they apply to
// open connections and in-flight data too. ctx is checked only on entry.
func (p *Process) SetState(ctx context.Context, target int, s State) error {
	return p.change(ctx, command{Op: opState, Target: target, State: s})
}

// Redirect resets the open connections of the target with this index, and forwards new ones to
// addr. ctx is checked only on entry.
func (p *Process) Redirect(ctx context.Context, target int, addr string) error {
	return p.change(ctx, command{Op: opRedirect, Target: target, Addr: addr})
}

func (p *Process) change(ctx context.Context, c command) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	// Detach from ctx, because a canceled call kills the process.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stateTimeout)
	defer cancel()
	return p.Call(ctx, c, nil)
}

// maxCachedDeviation is how far a calibration may miss the requested RTT and still be cached.
const maxCachedDeviation = 50 * time.Microsecond

// Calibrate sets the delay of all targets so that the proxy adds rtt to the median round
// trip to the first one. It takes one or two seconds; results that are within 50 µs are
// cached. It fails if rtt is below the proxy's overhead.
func (p *Process) Calibrate(ctx context.Context, rtt time.Duration) (Calibration, error) {
	c, known := p.calibrated[rtt]
	if !known {
		if err := p.Call(ctx, command{Op: opCalibrate, RTT: rtt}, &c); err != nil {
			return c, err
		}
		if c.deviation() <= maxCachedDeviation {
			p.calibrated[rtt] = c
		}
	}
	return c, p.SetDelay(ctx, c.OneWay)
}

// StartWatch starts sampling the RTT to the first target: up to 40 times a second through
// the proxy and 13 times directly. It discards a watch that is still running.
func (p *Process) StartWatch(ctx context.Context) error {
	return p.Call(ctx, command{Op: opWatch}, nil)
}

// StopWatch returns what was measured since StartWatch. It leaves the field Requested 0, because the caller has
// that value in its Calibration.
func (p *Process) StopWatch(ctx context.Context) (rtt env.RTT, err error) {
	err = p.Call(ctx, command{Op: opStop}, &rtt)
	return rtt, err
}
