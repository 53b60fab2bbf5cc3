package topology

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/history"
	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/results"
)

// monitorInterval is the time between two observations of a primary.
const monitorInterval = 100 * time.Millisecond

// Monitor observes which Redis process is the primary of each shard, on servers that it
// knows only by address. It finds the primary as a new client would: through Sentinel, from
// CLUSTER SLOTS, or by dialing the endpoint again. It sends only read-only commands.
//
// Errors of clients are no evidence of a failover, since a stall or a dropped connection
// causes them too. A different run_id in the role of the primary is.
type Monitor struct {
	redis         env.Redis
	clock         history.Clock
	shards        []*shardMonitor
	clientTimeout time.Duration
	// directories are the Sentinels or cluster nodes; none for a single endpoint.
	directories []*redis.Client

	mu      sync.Mutex
	changes []results.PrimaryChange
}

// shardMonitor is the state of one shard. One goroutine owns it.
type shardMonitor struct {
	*Monitor
	index   int
	lookups int
	current observation
	// former has the replaced primaries that have not been demoted yet, by index in changes.
	// Clients that are still connected to one have yet to go through the failover.
	former map[int]observation
}

// observation is a primary that answered, with the connection to it.
type observation struct {
	results.RedisProcess
	conn      *redis.Client
	invokedNS int64
	uptime    time.Duration // negative if unknown
	primary   bool          // false if the server does not report its role
}

// NewMonitor identifies the current primaries. clientTimeout is how long clients wait for a
// reply before they give up a connection.
func NewMonitor(ctx context.Context, r env.Redis, clock history.Clock, clientTimeout time.Duration) (*Monitor, error) {
	m := &Monitor{redis: r, clock: clock, clientTimeout: max(clientTimeout, requestTimeout)}
	for _, addr := range r.Sentinels {
		m.directories = append(m.directories, redis.NewClient(r.SentinelOptions(addr)))
	}
	if r.IsCluster() {
		for _, addr := range r.Addrs() {
			m.directories = append(m.directories, r.Client(r.DialAddr(addr)))
		}
	}
	for i := range r.AllShards() {
		s := &shardMonitor{Monitor: m, index: i, lookups: i, former: map[int]observation{}}
		err := poll.Until(ctx, SettleTimeout, func() (err error) {
			s.current, err = s.probe(ctx)
			return err
		})
		if err != nil {
			m.Close()
			return nil, fmt.Errorf("identifying the primary: %w", err)
		}
		m.shards = append(m.shards, s)
	}
	return m, nil
}

// Observable reports whether a change of the primary would be noticed. Call it before Run.
func (m *Monitor) Observable() bool { return len(m.directories) > 0 || m.shards[0].current.RunID != "" }

// Changes returns the changes so far, oldest first.
func (m *Monitor) Changes() []results.PrimaryChange {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.changes)
}

// Run observes the primaries until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, s := range m.shards {
		wg.Go(func() {
			for poll.Sleep(ctx, monitorInterval) == nil {
				s.observe(ctx)
				s.observeFormer(ctx)
			}
		})
	}
	wg.Wait()
}

// Close closes the connections. Run must have returned.
func (m *Monitor) Close() {
	for _, c := range m.directories {
		_ = c.Close()
	}
	for _, s := range m.shards {
		_ = s.current.conn.Close()
		for _, former := range s.former {
			_ = former.conn.Close()
		}
	}
}

func (s *shardMonitor) observe(ctx context.Context) {
	next, err := s.probe(ctx)
	if err != nil {
		return // expected during a failover
	}
	for _, former := range s.former {
		if next.is(former) { // a stale answer from a Sentinel, a cluster node or DNS
			_ = next.conn.Close()
			return
		}
	}
	last := s.current
	s.current = next
	if next.is(last) {
		_ = last.conn.Close()
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.former[len(s.changes)] = last
	s.changes = append(s.changes, results.PrimaryChange{
		Shard: s.index, From: last.RedisProcess, To: next.RedisProcess,
		LastSeenNS: last.invokedNS, SeenNS: s.clock.Now(),
		// The uptime is a difference of whole seconds.
		Restart: next.uptime >= 0 && next.uptime < s.clock.Since(last.invokedNS)+time.Second,
	})
}

// observeFormer asks the replaced primaries for their role, on the old connections: the
// endpoint no longer leads to them. It waits as long as a client would, because clients stay
// with a primary that only stalls.
func (s *shardMonitor) observeFormer(ctx context.Context) {
	for i, former := range s.former {
		now, err := s.identify(ctx, former.conn, s.clientTimeout)
		if ctx.Err() != nil || err == nil && (now.primary || now.RunID != "") && now.is(former) {
			continue
		}
		_ = former.conn.Close()
		delete(s.former, i)
		s.mu.Lock()
		s.changes[i].DemotedNS = now.invokedNS
		s.mu.Unlock()
	}
}

// is reports whether two observations are of the same process.
func (s observation) is(other observation) bool {
	return s.RunID == other.RunID && (s.RunID != "" || s.Addr == other.Addr)
}

// probe locates and identifies the shard's primary, on a new connection.
func (s *shardMonitor) probe(ctx context.Context) (observation, error) {
	addr, err := s.locate(ctx)
	if err != nil {
		return observation{}, err
	}
	conn := s.redis.Client(s.redis.DialAddr(addr))
	seen, err := s.identify(ctx, conn, requestTimeout)
	if err != nil {
		_ = conn.Close()
	}
	return seen, err
}

// locate returns the primary's address. It asks the directories in turn, because any one
// may be down or partitioned.
func (s *shardMonitor) locate(ctx context.Context) (string, error) {
	if len(s.directories) == 0 {
		return s.redis.Primary, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	s.lookups++
	directory := s.directories[s.lookups%len(s.directories)]
	if !s.redis.IsCluster() {
		addr, err := directory.Do(ctx, "sentinel", "get-master-addr-by-name", s.redis.MasterName).StringSlice()
		if len(addr) != 2 {
			return "", errors.Join(ErrNoPrimary, err)
		}
		return net.JoinHostPort(addr[0], addr[1]), nil
	}
	shards, err := env.ReadShards(ctx, directory)
	for _, shard := range shards {
		if shard.Owns(s.redis.Shards[s.index].Slots[0].Start) {
			return shard.Primary, nil
		}
	}
	return "", errors.Join(ErrNoPrimary, err)
}

// identify reads a server's run_id and uptime. It fails if the server is a replica.
func (m *Monitor) identify(ctx context.Context, conn *redis.Client, timeout time.Duration) (observation, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s := observation{conn: conn, invokedNS: m.clock.Now(), uptime: -1}
	conn = conn.WithTimeout(timeout)
	s.Addr = conn.Options().Addr
	var info map[string]string
	var err error
	switch {
	case m.redis.Supports(env.CmdInfo):
		var text string
		text, err = conn.Info(ctx).Result()
		info = env.ParseInfo(text)
	case m.redis.Supports(env.CmdHello): // no ACL can deny it
		hello := redis.NewMapStringInterfaceCmd(ctx, "hello", conn.Options().Protocol)
		err = conn.Process(ctx, hello)
		info = map[string]string{"role": fmt.Sprint(hello.Val()["role"])}
	default:
		return s, conn.Ping(ctx).Err()
	}
	if info["role"] == "slave" || info["role"] == "replica" {
		return s, ErrNoPrimary
	}
	s.primary = info["role"] == "master"
	s.RunID = info["run_id"]
	if seconds, err := strconv.Atoi(info["uptime_in_seconds"]); err == nil {
		s.uptime = time.Duration(seconds) * time.Second
	}
	return s, err
}
