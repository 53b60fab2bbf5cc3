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

// Peak throughput is measured in rounds that alternate between the driver and
// redis-benchmark.
const (
	throughputRounds = 4
	throughputTime   = 1500 * time.Millisecond // driver run time per round
	benchmarkCalls   = 60_000                  // redis-benchmark requests per round
)

// throughput is the sum of closed-loop runs at full speed.
type throughput struct {
	operations   int64
	elapsed, cpu time.Duration
}

func (t *throughput) add(operations int64, elapsed, cpu time.Duration) {
	t.operations += operations
	t.elapsed += elapsed
	t.cpu += cpu
}

func (t throughput) perS() *float64 {
	return new(float64(t.operations) / t.elapsed.Seconds())
}

func (t throughput) cpuPerOp() *float64 {
	return new(float64(t.cpu) / float64(t.operations))
}

// driverThroughput measures the driver's peak throughput. Offering far more load than it can
// handle, with one worker per connection, turns it into a closed loop.
func (s *suite) driverThroughput(ctx context.Context) error {
	plan := s.plan
	plan.Rate, plan.Warmup = load.MaxRate, 0
	plan.Duration, plan.Timeout = time.Minute, time.Minute // runCtx expires first
	ping := redis.NewPing(s.client)
	runCtx, cancel := context.WithTimeout(ctx, throughputTime)
	defer cancel()
	before := cpuTime()
	recording, err := load.Run(runCtx, plan, load.Operation(func(ctx context.Context, o *load.Op) error {
		_, err := ping.TryLock(ctx, "", 0)
		o.End(0)
		return err
	}).Job)
	switch {
	case err != nil:
		return err
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case recording.Done < recording.Completed:
		return fmt.Errorf("%d of %d PINGs failed", recording.Completed-recording.Done, recording.Completed)
	}
	s.driverRuns.add(recording.Done, recording.Window, cpuTime()-before)
	return nil
}

// redisBenchmark runs Redis's own load generator on the driver's CPUs, with the
// driver's priority. As a child process it inherits both. It is skipped if it is not installed.
func (s *suite) redisBenchmark(ctx context.Context) error {
	host, port, err := net.SplitHostPort(s.Redis.Primary)
	if err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "redis-benchmark", "-h", host, "-p", port, "-q",
		"-c", strconv.Itoa(connections), "-P", "1", "-n", strconv.Itoa(benchmarkCalls), "PING")
	start := time.Now()
	out, err := cmd.CombinedOutput()
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil:
		return fmt.Errorf("redis-benchmark: %w: %s", err, out)
	}
	s.benchmarks.add(benchmarkCalls, time.Since(start), cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
	return nil
}

// cpuTime returns the CPU time that this process has used.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return 0 // cannot fail for one's own process
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
