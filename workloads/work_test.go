package workloads

import (
	"io"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"sync"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

// work is what one acquire or one release needs. Unlike its latency, it is the same on every machine.
type work struct {
	RoundTrips int // from the client, one after the other
	Rounds     int // in which a server waits for the acknowledgment of others
	Syncs      int // of the log, summed over all servers
}

// lockWork is the work of taking a free lock and releasing it.
type lockWork struct{ Acquire, Release work }

// TestLock_Work counts the round trips, the rounds of replication and the syncs of each lock, on
// servers with their default durability. results/FINDINGS.md quotes these numbers.
func TestLock_Work(t *testing.T) {
	envtest.Long(t)
	t.Run("redis", func(t *testing.T) {
		m := startWorkMeter(t, env.Spec{Replicas: 1}, redisWork)
		release := work{RoundTrips: 1}
		m.want(t, m.open(t, "setnx"), newKeys("setnx"), lockWork{work{RoundTrips: 1}, release})
		m.want(t, m.open(t, "setnx-wait"), newKeys("setnx-wait"), lockWork{work{RoundTrips: 1, Rounds: 1}, release})
		m.want(t, m.open(t, "setnx-then-wait"), newKeys("then-wait"), lockWork{work{RoundTrips: 2, Rounds: 1}, release})
	})
	oneWrite := work{RoundTrips: 1, Rounds: 1, Syncs: 3}
	t.Run("etcd", func(t *testing.T) {
		m := startWorkMeter(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 3}}, etcdWork)
		m.want(t, m.open(t, "etcd"), newKeys("etcd"), lockWork{oneWrite, oneWrite})
	})
	t.Run("zookeeper", func(t *testing.T) {
		envtest.Weekly(t)
		m := startWorkMeter(t, env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 3}}, zooKeeperWork)
		// A new key has no parent znode. The create that finds this out fails, but only after a round.
		// Curator makes three more reads before it has the lock.
		for path, roundTrips := range map[string]int{"zookeeper": 4, "curator": 7} {
			t.Run(path, func(t *testing.T) {
				locker := m.open(t, path)
				m.want(t, locker, newKeys(path), lockWork{work{RoundTrips: roundTrips, Rounds: 3, Syncs: 9}, oneWrite})
				m.want(t, locker, oneKey(path), lockWork{work{RoundTrips: 2, Rounds: 1, Syncs: 3}, oneWrite})
			})
		}
	})
}

var workSettings = Settings{
	Prefix: "lockcost:work:", Workers: 1,
	LockSettings: LockSettings{
		OpTimeout: 10 * time.Second, TTL: 30 * time.Second, WaitReplicas: 1, WaitTimeout: 5 * time.Second,
	},
}

func newKeys(name string) func(attempt int) string {
	return func(attempt int) string { return name + "-new-" + strconv.Itoa(attempt) }
}

func oneKey(name string) func(attempt int) string {
	return func(int) string { return name + "-reused" }
}

// workMeter is a stack whose clients connect through a counting proxy.
type workMeter struct {
	stack *env.Stack
	trips *tripCounter
	// servers returns the rounds and syncs that the servers have counted so far.
	servers func(*testing.T, *env.Stack) work
}

func startWorkMeter(t *testing.T, spec env.Spec, servers func(*testing.T, *env.Stack) work) workMeter {
	return workMeter{processtest.Start(t, spec), new(tripCounter), servers}
}

func (m workMeter) open(t *testing.T, path string) lock.Locker {
	proxied := *m.stack
	proxied.Redis.NATMap = map[string]string{}
	for _, node := range m.stack.Nodes {
		proxied.Redis.NATMap[node.Addr] = m.trips.listen(t, node.Addr)
	}
	return mustOpen(t, mustFind(t, path), &proxied, workSettings).Locker
}

func (m workMeter) want(t *testing.T, locker lock.Locker, key func(attempt int) string, want lockWork) {
	t.Helper()
	got := steadyWork(t, func(attempt int) lockWork {
		var lease lock.Lease
		acquire := m.measure(t, func() (err error) {
			lease, err = locker.TryLock(t.Context(), workSettings.Prefix+key(attempt), workSettings.TTL)
			return err
		})
		release := m.measure(t, func() error { return lease.Unlock(t.Context()) })
		return lockWork{acquire, release}
	})
	if got != want {
		t.Errorf("%s: got %+v, want %+v", key(0), got, want)
	}
}

func (m workMeter) measure(t *testing.T, call func() error) work {
	before := m.servers(t, m.stack)
	m.trips.start()
	err := call()
	trips := m.trips.stop()
	if err != nil {
		t.Fatal(err)
	}
	after := m.servers(t, m.stack)
	return work{RoundTrips: trips, Rounds: after.Rounds - before.Rounds, Syncs: after.Syncs - before.Syncs}
}

// steadyWork returns the first result that three attempts in a row agree on. A single attempt can
// include a keepalive or the servers' housekeeping, or miss the sync of a server that lags.
func steadyWork(t *testing.T, measure func(attempt int) lockWork) lockWork {
	var seen []lockWork
	for i := range 40 {
		seen = append(seen, measure(i))
		if i >= 2 && seen[i] == seen[i-1] && seen[i] == seen[i-2] {
			return seen[i]
		}
	}
	t.Fatalf("no three attempts in a row agree: %v", seen)
	return lockWork{}
}

// redisWork counts each WAIT as a round. Redis has no counter of syncs, and without an AOF no log to sync.
func redisWork(t *testing.T, stack *env.Stack) (w work) {
	for _, addr := range stack.Redis.Addrs() {
		info, err := env.ReadInfo(t.Context(), envtest.Client(t, stack, addr), "persistence", "commandstats")
		if err != nil {
			t.Fatal(err)
		}
		if info["aof_enabled"] != "0" {
			t.Fatalf("%s has an AOF", addr)
		}
		if stats, called := info["cmdstat_wait"]; called {
			w.Rounds += counter(t, stats, "calls=")
		}
	}
	return w
}

func etcdWork(t *testing.T, stack *env.Stack) (w work) {
	for _, addr := range stack.Services[etcd.Servers.Name].Addrs {
		reply, err := http.Get("http://" + addr + "/metrics")
		if err != nil {
			t.Fatal(err)
		}
		metrics, err := io.ReadAll(reply.Body)
		reply.Body.Close()
		if err != nil {
			t.Fatal(err)
		}
		// Every member counts every proposal, but a follower may learn of it later.
		w.Rounds = max(w.Rounds, counter(t, string(metrics), "etcd_server_proposals_committed_total"))
		w.Syncs += counter(t, string(metrics), "etcd_disk_wal_fsync_duration_seconds_count")
	}
	return w
}

func zooKeeperWork(t *testing.T, stack *env.Stack) (w work) {
	for _, addr := range stack.Services[zookeeper.Servers.Name].Addrs {
		metrics, err := zookeeper.FourLetterWord(t.Context(), addr, "mntr")
		if err != nil {
			t.Fatal(err)
		}
		w.Rounds = max(w.Rounds, counter(t, metrics["zk_proposal_count"], ""))
		w.Syncs += counter(t, metrics["zk_cnt_fsynctime"], "")
	}
	return w
}

// counter returns the number that follows name at the start of a line.
func counter(t *testing.T, text, name string) int {
	match := regexp.MustCompile(`(?m)^` + name + ` ?(\d+)`).FindStringSubmatch(text)
	if match == nil {
		t.Fatalf("no counter %q in %q", name, text)
	}
	n, err := strconv.Atoi(match[1])
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// tripCounter is a proxy that counts the round trips that a client makes one after the other. Requests
// that are sent together, without waiting for a reply, are one round trip.
type tripCounter struct {
	mu       sync.Mutex
	counting bool
	calls    int // how often counting has started; a reply counts only for the call that it arrived in
	sent     int // number of the latest round trip that has begun
	answered int // number of the latest one whose reply the client has got
}

// replyDelay keeps a reply from the client until it has sent all that it can send without one.
const replyDelay = 50 * time.Millisecond

func (c *tripCounter) start() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counting, c.sent, c.answered = true, 0, 0
	c.calls++
}

func (c *tripCounter) stop() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.counting = false
	return c.answered
}

// request notes a request that has arrived. It need not wait.
func (c *tripCounter) request() (wait func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent = c.answered + 1
	return func() {}
}

// reply notes a reply that has arrived, and returns a function that waits until the client may have it.
func (c *tripCounter) reply() (wait func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.counting {
		return func() {}
	}
	call, trip, due := c.calls, c.sent, time.Now().Add(replyDelay)
	return func() {
		time.Sleep(time.Until(due))
		c.mu.Lock()
		defer c.mu.Unlock()
		if call == c.calls {
			c.answered = max(c.answered, trip)
		}
	}
}

// listen returns the address of a proxy to server.
func (c *tripCounter) listen(t *testing.T, server string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			upstream, err := net.Dial("tcp", server)
			if err != nil {
				client.Close()
				continue
			}
			go forward(upstream, client, c.request)
			go forward(client, upstream, c.reply)
		}
	}()
	return listener.Addr().String()
}

// forward copies from src to dst until either fails. It calls arrived for each chunk that it reads, and
// the result of that before it writes the chunk.
func forward(dst, src net.Conn, arrived func() (wait func())) {
	writes := make(chan func(), 64)
	defer close(writes)
	go func() {
		defer dst.Close()
		for write := range writes {
			write()
		}
	}()
	for {
		chunk := make([]byte, 4096)
		n, err := src.Read(chunk)
		if err != nil {
			return
		}
		wait := arrived()
		writes <- func() {
			wait()
			_, _ = dst.Write(chunk[:n]) // the other direction sees the error too, and closes src
		}
	}
}
