package assembly_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"

	"github.com/redis/go-redis/v9"
)

var delayedSpec = env.Spec{Replicas: 2, Sentinels: 3, Delays: true, DownAfter: 2 * time.Second}

const testRTT = 20 * time.Millisecond

func TestDelayer_RTTs(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, testDelayerRTTs)
}

func testDelayerRTTs(t *testing.T, times *envtest.Times) {
	s := processtest.Start(t, delayedSpec)
	t.Run("replicas", func(t *testing.T) { testReplicaRTT(t, times, s) })
	t.Run("clients", func(t *testing.T) { testClientRTT(t, times, s) })
}

func TestDelayer_Lifecycle(t *testing.T) {
	s := processtest.Start(t, delayedSpec)
	t.Run("proxy bypass", func(t *testing.T) { testProxyBypass(t, s) })
	t.Run("closed", func(t *testing.T) { testDelayerClosed(t, s) })
}

func testReplicaRTT(t *testing.T, times *envtest.Times, s *env.Stack) {
	setRTT(t, s, 0, 0)
	baseline := medianWait(t, s, 2)
	setRTT(t, s, testRTT, 0)
	if d := medianWait(t, s, 2); d < testRTT || d < 2*baseline {
		times.Errorf("WAIT 2 takes %v with an RTT of %v, and %v without", d, testRTT, baseline)
	}
	if natMap := s.Delayer.NATMap(); natMap != nil {
		t.Errorf("NATMap() = %v without a client RTT, want nil", natMap)
	}
	setRTT(t, s, 0, 0)
	if d := medianWait(t, s, 2); d > testRTT/2 {
		times.Errorf("WAIT 2 takes %v after removing the RTT, want about %v", d, baseline)
	}
}

// medianWait returns the median time until the primary and n replicas acknowledge a
// write.
func medianWait(t *testing.T, s *env.Stack, n int) time.Duration {
	t.Helper()
	conn := envtest.Client(t, s, s.Redis.Primary).Conn()
	defer conn.Close()
	return envtest.Median(t, func() error {
		if err := conn.Incr(t.Context(), "key").Err(); err != nil {
			return err
		}
		got, err := conn.Wait(t.Context(), n, envtest.Timeout).Result()
		if err == nil && got < int64(n) {
			err = fmt.Errorf("WAIT %d counted %d", n, got)
		}
		return err
	})
}

func testClientRTT(t *testing.T, times *envtest.Times, s *env.Stack) {
	setRTT(t, s, 0, testRTT)
	natMap := s.Delayer.NATMap()
	for _, addr := range append(s.Redis.Replicas, s.Redis.Primary) {
		direct, proxied := envtest.Client(t, s, addr), envtest.Client(t, s, natMap[addr])
		assertUpstream(t, s, natMap[addr], addr)
		baseline := envtest.Median(t, func() error { return direct.Ping(t.Context()).Err() })
		d := envtest.Median(t, func() error { return proxied.Ping(t.Context()).Err() })
		if d < testRTT || d < 2*baseline {
			times.Errorf("a round trip to %s takes %v with an RTT of %v, and %v without", addr, d, testRTT, baseline)
		}
	}
	if d := medianWait(t, s, 2); d > testRTT/2 {
		times.Errorf("WAIT takes %v without a replica RTT", d)
	}
}

func testProxyBypass(t *testing.T, s *env.Stack) {
	setRTT(t, s, testRTT, 0)
	bypassProxy(t, s, s.Delayer.Check)
	setRTT(t, s, testRTT, 0) // brings the replica back
	envtest.Kill(t, s, "replica-1")
	if err := s.Delayer.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "replica-1") {
		t.Errorf("a killed replica: %v", err)
	}
	envtest.Restart(t, s, "replica-1")
	envtest.Eventually(t, "restarted replica uses its proxy", func() error { return s.Delayer.Check(t.Context()) })
}

func testDelayerClosed(t *testing.T, s *env.Stack) {
	setRTT(t, s, testRTT, testRTT)
	natMap := s.Delayer.NATMap()[s.Redis.Primary]
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := envtest.CheckNotListening(natMap); err != nil {
		t.Errorf("a proxy outlives its stack: %v", err)
	}
	if err := s.Delayer.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "has exited") {
		t.Errorf("Check() on a closed stack = %v, want an error about its proxy", err)
	}
}

// setRTT sets the RTTs and checks that they took effect.
func setRTT(t *testing.T, s *env.Stack, replica, client time.Duration) {
	t.Helper()
	if err := s.Delayer.Set(t.Context(), replica, client); err != nil {
		t.Fatal(err)
	}
	if err := s.Delayer.Check(t.Context()); err != nil {
		t.Fatalf("right after Set: %v", err)
	}
}

func TestDelayer_Watch(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, testDelayerWatch)
}

func testDelayerWatch(t *testing.T, times *envtest.Times) {
	s := processtest.Start(t, delayedSpec)
	for _, c := range []struct{ replica, client time.Duration }{
		{0, 0}, {10 * time.Millisecond, 0}, {0, 20 * time.Millisecond}, {20 * time.Millisecond, 10 * time.Millisecond},
	} {
		setRTT(t, s, c.replica, c.client)
		replica, client := watchFor(t, s, 500*time.Millisecond)
		checkRTT(t, times, "replicas", replica, c.replica)
		checkRTT(t, times, "clients", client, c.client)
	}
}

func watchFor(t *testing.T, s *env.Stack, d time.Duration) (replica, client env.RTT) {
	t.Helper()
	err := s.Delayer.StartWatch(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	time.Sleep(d)
	if replica, client, err = s.Delayer.StopWatch(t.Context()); err != nil {
		t.Fatal(err)
	}
	return replica, client
}

// checkRTT checks that a measured RTT is within 50% of want.
func checkRTT(t *testing.T, times *envtest.Times, name string, got env.RTT, want time.Duration) {
	t.Helper()
	t.Logf("%s: %+v", name, got)
	if want == 0 {
		if got != (env.RTT{}) {
			t.Errorf("%s: got %+v, want zero", name, got)
		}
		return
	}
	if got.Requested != want || got.Failed > 0 || got.Probes == 0 {
		t.Errorf("%s: %+v; want successful probes at the requested RTT", name, got)
	}
	if got.P50 < want/2 || got.P50 > want+want/2 {
		times.Errorf("%s: want an RTT of %v, got %+v", name, want, got)
	}
}

// Sentinel polls its replicas every 10 s and may reconfigure them then.
func TestDelayer_SentinelKeepsProxies(t *testing.T) {
	envtest.Long(t)
	t.Parallel() // it waits most of the time
	s := processtest.Start(t, delayedSpec)
	setRTT(t, s, 5*time.Millisecond, 0)
	for _, addr := range s.Redis.Sentinels {
		sentinel := redis.NewSentinelClient(s.Redis.SentinelOptions(addr))
		defer sentinel.Close()
		envtest.Eventually(t, "Sentinel "+addr+" polled its replicas", func() error {
			replicas, err := sentinel.Replicas(t.Context(), s.Redis.MasterName).Result()
			if err != nil {
				return err
			}
			if len(replicas) != 2 {
				return fmt.Errorf("it knows %d replicas", len(replicas))
			}
			for _, r := range replicas {
				if r["flags"] != "slave" {
					t.Errorf("Sentinel %s flags replica %s as %q", addr, r["name"], r["flags"])
				}
				if r["master-port"] == port(s.Redis.Primary) {
					return fmt.Errorf("not yet aware of the proxy of replica %s", r["name"])
				}
			}
			return nil
		})
	}
	if err := s.Delayer.Check(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestDelayer_DetectsSentinelReconfiguration(t *testing.T) {
	envtest.Long(t)
	t.Parallel() // it waits most of the time
	spec := delayedSpec
	spec.FailoverTimeout = time.Second
	s := processtest.Start(t, spec)
	setRTT(t, s, 5*time.Millisecond, 0)
	envtest.Eventually(t, "proxy bypass detected", func() error {
		if err := s.Delayer.Check(t.Context()); err == nil || !strings.Contains(err.Error(), "proxy bypassed") {
			return fmt.Errorf("Check: %v", err)
		}
		return nil
	})
}

func TestDelayer_InvalidRTT(t *testing.T) {
	s := processtest.Start(t, env.Spec{Delays: true})
	for name, c := range map[string]struct{ replica, client time.Duration }{
		"no replicas": {time.Millisecond, 0},
		"negative":    {0, -1},
		"is below":    {0, 1},
	} {
		err := s.Delayer.Set(t.Context(), c.replica, c.client)
		if err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%+v: %v, want %q", c, err, name)
		}
		if natMap := s.Delayer.NATMap(); natMap != nil {
			t.Errorf("%+v: NATMap() = %v, want nil", c, natMap)
		}
	}
}

func port(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }
