//go:build !portable

package testbed

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
)

// reconnectReplica drops the link to a replica that has never lost it before, and waits until it is back.
func reconnectReplica(t *testing.T, primary string) {
	t.Helper()
	c := envtest.Client(t, &env.Stack{}, primary)
	costtest.NoError(t, c.ClientKillByFilter(t.Context(), "TYPE", "replica").Err())
	envtest.Eventually(t, "a partial resynchronization", func() error {
		info, _ := env.ReadInfo(t.Context(), c)
		return env.CheckFields(info, map[string]string{"sync_partial_ok": "1"})
	})
	awaitAcknowledgment(t, primary)
}

func awaitAcknowledgment(t *testing.T, primary string) {
	t.Helper()
	conn := envtest.Client(t, &env.Stack{}, primary).Conn()
	defer conn.Close()
	envtest.Eventually(t, "an acknowledgment", func() error {
		costtest.NoError(t, conn.Incr(t.Context(), "writes").Err())
		if n, err := conn.Wait(t.Context(), 1, 100*time.Millisecond).Result(); n == 0 {
			return fmt.Errorf("WAIT returned 0, %v", err)
		}
		return nil
	})
}

func TestProxy_AgreesWithDelayedPackets(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	version := processtest.NewestRedis() // the installed server may be a Valkey, which has only one state
	backend := process.Backend{RedisServer: version.Program(t)}
	if !inOwnNetwork(t) {
		return
	}
	// One lock in each RTT is like 1000 a second at 1 ms, but leaves the machine's own delays less weight.
	const rtt, rate = 8 * time.Millisecond, 125
	delayPackets(t, rtt)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		proxied := map[string]*env.Stack{}
		for _, relay := range []string{"its own process", "the driver"} {
			proxied[relay] = processtest.StartWith(t, backend, env.Spec{Replicas: 1, Delays: true})
		}
		proxied["the driver"].Delayer.RelayInProcess()
		primary := processtest.RedisOf(t, version, "bind 127.0.0.1 "+nearIP, "protected-mode no", "repl-diskless-sync no")
		processtest.RedisOf(t, version, "replicaof "+strings.Replace(primary, "127.0.0.1:", farIP+" ", 1))
		awaitAcknowledgment(t, primary)
		distant := costtest.Connect(t, primary)

		for _, nagle := range []bool{false, true} {
			if nagle {
				reconnectReplica(t, primary)
			}
			for path, hold := range map[string]time.Duration{"setnx-then-wait": 0, "setnx-wait": 40 * time.Millisecond} {
				plan := faultPlan(costtest.Find(t, path))
				plan.Warmup = DefaultPlan().Warmup
				plan.Rate, plan.Arrivals, plan.Hold, plan.Duration = rate, load.Poisson, hold, 2*time.Second
				network := results.Network{ClientRTTNS: int64(rtt)}
				packets := measureOnNetwork(t, distant, plan, network, beforeRun, func() {})
				network.ReplicaRTTNS, network.ReplicaNagle = int64(rtt), nagle
				for relay, stack := range proxied {
					proxy := measureOnNetwork(t, stack, plan, network, beforeRun, func() {})
					for at, tolerance := range map[results.Percentile]float64{results.P50: 0.1, results.P90: 0.2} {
						got, _ := proxy.Spans[latency.SpanAcquire].At(at)
						want, _ := packets.Spans[latency.SpanAcquire].At(at)
						report := t.Logf
						if !(math.Abs(float64(got)/float64(want)-1) <= tolerance) {
							report = times.Errorf
						}
						report("%s%s: the %s is %v with the proxy in %s, and %v with delayed packets",
							path, network.Suffix(), at.Title(), time.Duration(got), relay, time.Duration(want))
					}
				}
			}
		}
	})
}

// replicaHasNoDelay reads TCP_NODELAY from the socket with which the replica of a stack is connected to its primary.
func replicaHasNoDelay(t *testing.T, stack *env.Stack) bool {
	t.Helper()
	replica := envtest.Client(t, stack, stack.Redis.Replicas[0])
	pid, err := strconv.Atoi(replica.InfoMap(t.Context(), "server").Item("Server", "process_id"))
	costtest.NoError(t, err)
	link, err := replica.Do(t.Context(), "CLIENT", "LIST", "TYPE", "master").Text()
	costtest.NoError(t, err)
	var theirs int
	_, fields, _ := strings.Cut(link, " fd=")
	_, err = fmt.Sscan(fields, &theirs)
	costtest.NoError(t, err)
	pidfd, err := unix.PidfdOpen(pid, 0)
	costtest.NoError(t, err)
	defer unix.Close(pidfd)
	socket, err := unix.PidfdGetfd(pidfd, theirs, 0)
	if err != nil {
		envtest.Missing(t, fmt.Sprintf("pidfd_getfd: %v; this test needs the permission to use ptrace", err))
	}
	defer unix.Close(socket)
	value, err := unix.GetsockoptInt(socket, unix.IPPROTO_TCP, unix.TCP_NODELAY)
	costtest.NoError(t, err)
	return value != 0
}

// The note about Nagle's algorithm appears exactly if the replica's socket lacks TCP_NODELAY.
func TestReports_Nagle(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, v := range append(processtest.Versions(), processtest.NewestRedis(), processtest.NewestValkey()) {
		t.Run(v.Name, func(t *testing.T) {
			stack := processtest.StartWith(t, process.Backend{RedisServer: v.Program(t)}, env.Spec{Replicas: 1})
			run := func(path string) *latency.Record {
				return reportOf(t, usersTestbed(t, path, stack.Redis.Primary, ""), func() {})
			}
			cause, noDelay := run("setnx-wait").Environment.Reports[0].Nagle, replicaHasNoDelay(t, stack)
			if (cause == "") != noDelay {
				t.Errorf("after a full resynchronization: got the cause %q, but TCP_NODELAY is %v", cause, noDelay)
			}
			reconnectReplica(t, stack.Redis.Primary)
			after := run("setnx-wait")
			primary := after.Environment.Primary()
			states := results.StatesOf(primary.Kind, primary.Version)
			if got := (results.ReplicaStates{Fast: noDelay, Slow: !replicaHasNoDelay(t, stack)}); got != states {
				t.Errorf("the socket of %s %s has the states %+v, want %+v", primary.Kind, primary.Version, got, states)
			}
			if states.Slow {
				costtest.CheckWarning(t, after, "Nagle's algorithm may have delayed WAIT")
			} else if cause := after.Environment.Reports[0].Nagle; cause != "" {
				t.Errorf("after a partial resynchronization: got the cause %q, want none", cause)
			}
			if cause := run("setnx").Environment.Reports[0].Nagle; cause != "" {
				t.Errorf("without WAIT: got the cause %q, want none", cause)
			}
		})
	}
}
