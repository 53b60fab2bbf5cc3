package doctor

import (
	"context"
	"strconv"
	"time"

	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// connections is more than an examination uses at its usual rate. Throughput is
// measured with all of them.
const connections = 50

// In each round a thread keeps a CPU busy for busyTime. If it loses the CPU for
// longer than interruption, that counts as one.
const (
	busyTime        = 200 * time.Millisecond
	minInterruption = 10 * time.Microsecond
)

// setTTL is the TTL of the keys that are set.
const setTTL = time.Second

// suite has everything that was measured so far.
type suite struct {
	Options
	profile
	plan        load.Plan // for the driver's turns; each has its own length
	client      *redis.Client
	set         *redis.Locker
	keys        int64        // how many were used
	delayServer *DelayServer // nil if this system does not support it

	timer, pacer         *hlog.Histogram
	interrupted          *hlog.Histogram // how long the CPU was taken away
	busy                 time.Duration   // how long the thread kept the CPU busy in all
	rawPing, driverPing  *hlog.Histogram
	rawSet, driverSet    *hlog.Histogram
	linearity            []*hlog.Histogram   // by delay
	instrument           results.DriverStats // the worst values of all the driver's turns
	ceilings, benchmarks []throughput
}

func newSuite(ctx context.Context, o Options) (_ *suite, err error) {
	e := &suite{
		Options: o, profile: shortProfile,
		plan: load.Plan{
			Rate: baseRate, Warmup: 20 * time.Millisecond, Workers: connections, Timeout: time.Second,
			Stages:   []results.SpanName{results.SpanAcquireService},
			Classify: func(err error) (load.Outcome, string) { return load.Failed, lock.Kind(err) },
		},
		timer: hlog.NewHistogram(), pacer: hlog.NewHistogram(), interrupted: hlog.NewHistogram(),
		rawPing: hlog.NewHistogram(), driverPing: hlog.NewHistogram(),
		rawSet: hlog.NewHistogram(), driverSet: hlog.NewHistogram(),
	}
	if o.Full {
		e.profile = fullProfile
	}
	defer func() {
		if err != nil {
			e.close()
		}
	}()
	e.delayServer, err = StartDelayServer(ctx, o.CPUs, e.delays)
	if err != nil {
		return nil, err
	}
	if e.delayServer != nil {
		for range e.delays {
			e.linearity = append(e.linearity, hlog.NewHistogram())
		}
	}
	if err := e.connect(ctx); err != nil {
		return nil, err
	}
	return e, nil
}

// connect opens the driver's connections to Redis.
func (e *suite) connect(ctx context.Context) (err error) {
	if e.Redis.Primary == "" {
		return nil
	}
	if e.client, err = redis.Open(ctx, redis.Config{Primary: e.Redis.Primary, PoolSize: connections}); err != nil {
		return err
	}
	if err := e.client.Fill(ctx); err != nil {
		return err
	}
	e.set, err = redis.NewSetNX(e.client, redis.FormCommand)
	return err
}

func (e *suite) close() {
	if e.client != nil {
		_ = e.client.Close()
	}
	e.delayServer.Close()
}

// probe measures one thing for a short time.
type probe struct {
	name string
	run  func(context.Context) error
}

func (e *suite) probes() []probe {
	all := []probe{
		{"the kernel's timer", func(ctx context.Context) error { return timerLag(ctx, e.timer, e.lagSamples) }},
		{"the driver's pacer", e.pacerLag},
		{"interruptions", func(ctx context.Context) error {
			e.busy += busyTime
			return interruptions(ctx, e.interrupted, busyTime)
		}},
	}
	if e.client != nil {
		ping := redis.NewPing(e.client)
		all = append(all,
			probe{"PING by raw calls", e.raw(e.rawPing, func() [][]byte { return [][]byte{[]byte("PING")} })},
			probe{"PING through the driver", e.viaDriver(e.driverPing, ping, e.roundTrips)},
			probe{"SET by raw calls", e.raw(e.rawSet, e.setCommand)},
			probe{"SET through the driver", e.viaDriver(e.driverSet, e.set, e.roundTrips)})
	}
	for i, histogram := range e.linearity {
		name := "linearity at " + e.delays[i].String()
		all = append(all, probe{name, e.viaDriver(histogram, e.delayServer.Locker(i), int(e.timePerDelay.Seconds()*baseRate))})
	}
	return all
}

// setCommand returns SET NX PX on a new key, exactly as the lock client sends
// it.
func (e *suite) setCommand() [][]byte {
	e.keys++
	return [][]byte{
		[]byte("SET"), []byte(key(e.keys)), []byte("0123456789abcdef-0"),
		[]byte("PX"), strconv.AppendInt(nil, setTTL.Milliseconds(), 10), []byte("NX"),
	}
}

func key(n int64) string { return "lockcost:doctor:" + strconv.FormatInt(n, 10) }
