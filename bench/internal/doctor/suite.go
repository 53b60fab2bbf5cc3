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

// connections is the pool size. Only the peak throughput probe uses all of it.
const connections = 50

// Each round, a thread spins for busyTime and records every gap longer than
// minInterruption.
const (
	busyTime        = 200 * time.Millisecond
	minInterruption = 10 * time.Microsecond
)

const setTTL = time.Second

// suite holds the probes' connections and results.
type suite struct {
	Options
	profile
	plan        load.Plan // template; each probe sets the duration
	client      *redis.Client
	set         *redis.Locker
	keys        int64        // keys used so far
	delayServer *DelayServer // nil if this system does not support it

	timer, pacer           hlog.Histogram
	interrupted            hlog.Histogram // time off the CPU
	busy                   time.Duration  // total spin time
	rawPing, driverPing    hlog.Histogram
	rawSet, driverSet      hlog.Histogram
	linearity              []*hlog.Histogram   // by delay
	stats                  results.DriverStats // worst values over all probes
	driverRuns, benchmarks throughput
}

func newSuite(ctx context.Context, o Options) (_ *suite, err error) {
	s := &suite{
		Options: o, profile: shortProfile,
		plan: load.Plan{
			Rate: baseRate, Warmup: 20 * time.Millisecond, Workers: connections, Timeout: time.Second,
			Stages:   []results.SpanName{results.SpanAcquireService},
			Classify: func(err error) (load.Outcome, string) { return load.Failed, lock.Kind(err) },
		},
	}
	if o.Full {
		s.profile = fullProfile
	}
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	s.delayServer, err = StartDelayServer(ctx, o.CPUs, s.delays)
	if err != nil {
		return nil, err
	}
	if s.delayServer != nil {
		for range s.delays {
			s.linearity = append(s.linearity, hlog.NewHistogram())
		}
	}
	if err := s.connect(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// connect opens the driver's connections to Redis.
func (s *suite) connect(ctx context.Context) (err error) {
	if s.Redis.Primary == "" {
		return nil
	}
	if s.client, err = redis.Open(ctx, redis.Config{Primary: s.Redis.Primary, PoolSize: connections}); err != nil {
		return err
	}
	s.set = redis.NewSetNX(s.client)
	return s.client.Fill(ctx)
}

func (s *suite) close() {
	if s.client != nil {
		_ = s.client.Close()
	}
	s.delayServer.Close()
}

// probe is one short measurement.
type probe struct {
	name string
	run  func(context.Context) error
}

func (s *suite) probes() []probe {
	all := []probe{
		{"kernel timer", func(ctx context.Context) error { return timerLag(ctx, &s.timer, s.lagSamples) }},
		{"pacer", s.pacerLag},
		{"interruptions", func(ctx context.Context) error {
			s.busy += busyTime
			return interruptions(ctx, &s.interrupted, busyTime)
		}},
	}
	if s.client != nil {
		ping := redis.NewPing(s.client)
		all = append(all,
			probe{"PING with raw system calls", s.raw(&s.rawPing, func() [][]byte { return [][]byte{[]byte("PING")} })},
			probe{"PING through the driver", s.viaDriver(&s.driverPing, ping, s.roundTrips)},
			probe{"SET with raw system calls", s.raw(&s.rawSet, s.setCommand)},
			probe{"SET through the driver", s.viaDriver(&s.driverSet, s.set, s.roundTrips)})
	}
	return append(all, s.linearityProbes()...)
}

func (s *suite) linearityProbes() (all []probe) {
	for i, histogram := range s.linearity {
		name := "linearity at " + s.delays[i].String()
		all = append(all,
			probe{name, s.viaDriver(histogram, s.delayServer.Locker(i), int(s.timePerDelay.Seconds()*baseRate))})
	}
	return all
}

// setCommand returns SET NX PX on a new key, exactly as the lock client sends
// it.
func (s *suite) setCommand() [][]byte {
	s.keys++
	return [][]byte{
		[]byte("SET"), []byte(key(s.keys)), []byte("0123456789abcdef-0"),
		[]byte("PX"), strconv.AppendInt(nil, setTTL.Milliseconds(), 10), []byte("NX"),
	}
}

func key(n int64) string { return "lockcost:doctor:" + strconv.FormatInt(n, 10) }
