package doctor

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"strconv"
	"syscall"
	"time"

	"lockcost/bench/load"
	"lockcost/workloads/lock/redis"
)

// Throughput is measured in turns: the driver, then redis-benchmark.
const (
	ceilingRounds  = 4
	ceilingTime    = 1500 * time.Millisecond // how long the driver runs in each turn
	benchmarkCalls = 60_000                  // how many calls redis-benchmark makes in each turn
)

// throughput is what a client reached at full speed.
type throughput struct {
	operations   int64
	elapsed, cpu time.Duration
}

func total(rounds []throughput) (sum throughput, ok bool) {
	for _, r := range rounds {
		sum.operations += r.operations
		sum.elapsed += r.elapsed
		sum.cpu += r.cpu
	}
	return sum, sum.operations > 0
}

func (t throughput) perS() *float64 {
	rate := float64(t.operations) / t.elapsed.Seconds()
	return &rate
}

func (t throughput) cpuPerOp() *float64 {
	perOp := float64(t.cpu) / float64(t.operations)
	return &perOp
}

// ceiling lets the driver and redis-benchmark run at full speed, one after the
// other.
func (e *suite) ceiling(ctx context.Context) error {
	driver, err := e.driverCeiling(ctx)
	if err != nil {
		return err
	}
	e.ceilings = append(e.ceilings, driver)
	benchmark, err := e.redisBenchmark(ctx)
	if errors.Is(err, exec.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	e.benchmarks = append(e.benchmarks, benchmark)
	return nil
}

// driverCeiling offers far more load than possible, with one worker per
// connection. So each worker starts its next operation as soon as the last one
// is done. That measures the whole driver.
func (e *suite) driverCeiling(ctx context.Context) (throughput, error) {
	plan := e.plan
	plan.Rate, plan.Warmup = load.MaxRate, 0
	plan.Duration, plan.Timeout = time.Minute, time.Minute // the context ends it earlier
	ping := redis.NewPing(e.client)
	runCtx, cancel := context.WithTimeout(ctx, ceilingTime)
	defer cancel()
	before := cpuTime(syscall.RUSAGE_SELF)
	recording, err := load.Run(runCtx, plan, load.Operation(func(ctx context.Context, o *load.Op) error {
		_, err := ping.TryLock(ctx, "", 0)
		o.End(0)
		return err
	}).Job)
	switch {
	case err != nil:
		return throughput{}, err
	case ctx.Err() != nil:
		return throughput{}, context.Cause(ctx)
	case recording.Done < recording.Completed:
		return throughput{}, fmt.Errorf("%d of %d PINGs failed", recording.Completed-recording.Done, recording.Completed)
	}
	return throughput{recording.Done, recording.Window, cpuTime(syscall.RUSAGE_SELF) - before}, nil
}

// redisBenchmark runs Redis's own load generator on the driver's CPUs, with the
// driver's priority. As a child process it inherits both.
func (e *suite) redisBenchmark(ctx context.Context) (throughput, error) {
	host, port, err := net.SplitHostPort(e.Redis.Primary)
	if err != nil {
		return throughput{}, err
	}
	cmd := exec.CommandContext(ctx, "redis-benchmark", "-h", host, "-p", port, "-q",
		"-c", strconv.Itoa(connections), "-P", "1", "-n", strconv.Itoa(benchmarkCalls), "PING")
	start := time.Now()
	out, err := cmd.CombinedOutput()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return throughput{}, err
	case ctx.Err() != nil:
		return throughput{}, context.Cause(ctx)
	case err != nil:
		return throughput{}, fmt.Errorf("redis-benchmark: %w: %s", err, out)
	}
	return throughput{benchmarkCalls, time.Since(start), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()}, nil
}

// cpuTime returns the CPU time used so far, by this process or by its children
// (getrusage(2)).
func cpuTime(who int) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(who, &usage); err != nil {
		return 0 // cannot fail for one's own process
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
