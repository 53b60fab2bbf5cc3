// Package proxy relays connections between a client and a server. It knows only
// bytes, not protocols.
//
// A Process relays them in a separate process, away from this one's CPUs, and
// delays the data as a distance would. It measures the round trips through its
// links, and can set the delay for a given round trip. Each link can also be
// broken separately, like a network: see State.
package proxy

import (
	"context"
	"fmt"
	"time"

	"lockcost/env/placement"
	"lockcost/env/reexec"
)

// Options say which links to start, and where.
type Options struct {
	Targets []string // host:port; each gets one link
	CPUs    []int    // pins the links' process; empty means all CPUs
	// Probe is sent to the first target to measure round trips. Calibrate and
	// Watch need it.
	Probe Probe
}

// Probe is a request that costs a server almost nothing.
type Probe struct {
	Handshake []byte // sent once on each connection; nil for none
	Request   []byte // sent again and again
	// The server must answer each of them with one short reply.
}

// Process has links in a separate process. If permitted, it has priority over
// all ordinary threads on its CPUs, because a server's load does not slow down
// a real network. It uses little CPU unless there is much traffic.
type Process struct {
	process    *reexec.Process
	addrs      []string
	calibrated map[time.Duration]Calibration
}

// Start starts the links without delay. Their process ends with Close, or when
// this process ends. The program must pass Part to reexec.Main. On systems
// other than Linux the error is errors.ErrUnsupported.
func Start(ctx context.Context, o Options) (*Process, error) {
	if err := Supported(); err != nil {
		return nil, err
	}
	p := &Process{calibrated: make(map[time.Duration]Calibration)}
	var err error
	p.process, err = reexec.Start(ctx, reexec.Options{
		Worker: workerName, Config: o, CPUs: o.CPUs, Policy: placement.Realtime,
	}, &p.addrs)
	if err != nil {
		return nil, err
	}
	return p, nil
}

// Addr returns the host:port that clients of the i-th target dial.
func (p *Process) Addr(i int) string { return p.addrs[i] }

// PID returns the id of the links' process.
func (p *Process) PID() int { return p.process.PID }

// Done returns a channel that is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.process.Done() }

// Close ends the process and every connection through its links. It is safe to
// call more than once.
func (p *Process) Close() error { return p.process.Close() }

// SetDelay forwards each new chunk oneWay after it arrived, in both directions
// and on every connection. A chunk is what one read returns. With jitter each
// chunk's delay is a random time between oneWay-jitter/2 and oneWay+jitter/2,
// but never below 0, and chunks keep their order. Throughput is not limited. 0
// forwards at once.
func (p *Process) SetDelay(ctx context.Context, oneWay, jitter time.Duration) error {
	return p.process.Call(ctx, command{Op: opDelay, OneWay: oneWay, Jitter: jitter}, nil)
}

// stateTimeout limits SetState.
const stateTimeout = 10 * time.Second

// SetState changes the state of one link, given by its target's number. It
// returns when the state applies to open connections and to data on its way
// too. ctx is checked only at the start, because the call takes almost no time.
// It fails for an unknown target, an impossible State, and links that have
// ended.
func (p *Process) SetState(ctx context.Context, target int, s State) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	// Do not use ctx, because a cancelled call ends the process.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), stateTimeout)
	defer cancel()
	return p.process.Call(ctx, command{Op: opState, Target: target, State: s}, nil)
}

// Calibration is the one-way delay that gives a certain round trip.
type Calibration struct {
	RTT      time.Duration // the round trip that was asked for
	OneWay   time.Duration
	Overhead time.Duration // extra time of a round trip through a link without delay
	Measured time.Duration // median extra time of a round trip with OneWay
}

// deviation returns the difference between the measured and the requested round trip.
func (c Calibration) deviation() time.Duration { return (c.Measured - c.RTT).Abs() }

// maxCachedDeviation is the largest error of a calibration that is remembered.
const maxCachedDeviation = 50 * time.Microsecond

// Calibrate sets every link to the delay with which a round trip through the
// first one takes rtt longer than one around it (medians). It adds jitter as
// SetDelay does, which does not change the median. It remembers the result for
// each rtt, unless the error is more than 50 µs. It takes a second, or two for
// a long rtt.
//
// It fails if rtt is shorter than the link's own time, or if jitter would need
// delays below 0.
func (p *Process) Calibrate(ctx context.Context, rtt, jitter time.Duration) (Calibration, error) {
	c, known := p.calibrated[rtt]
	if !known {
		if err := p.process.Call(ctx, command{Op: opCalibrate, RTT: rtt}, &c); err != nil {
			return c, err
		}
		if c.deviation() <= maxCachedDeviation {
			p.calibrated[rtt] = c
		}
	}
	if limit := 2 * c.OneWay; jitter > limit {
		return c, fmt.Errorf("a link with a round trip of %v: its delay of %v each way cannot vary within %v: %v is the most",
			rtt, c.OneWay, jitter, limit)
	}
	return c, p.SetDelay(ctx, c.OneWay, jitter)
}

// RTTStats are the measurements of a Watch.
type RTTStats struct {
	Proxied, Direct Quantiles // round trips through the first link, and around it
	Failed          int64     // without a reply, through the link or around it
	// Upstream and Back are how long all chunks on all links were held back, to the
	// servers and from them.
	Upstream, Downstream Quantiles
}

// Watch measures round trips until stop is called: about 40 a second through
// the first link and 13 around it, or fewer if they are long. An extra trip
// before each one is not counted. Call stop once, and run only one Watch at a
// time.
func (p *Process) Watch(ctx context.Context) (stop func(context.Context) (RTTStats, error), err error) {
	if err := p.process.Call(ctx, command{Op: opWatch}, nil); err != nil {
		return nil, err
	}
	return func(ctx context.Context) (RTTStats, error) {
		var t RTTStats
		err := p.process.Call(ctx, command{Op: opStop}, &t)
		return t, err
	}, nil
}
