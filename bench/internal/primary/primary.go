// Package primary detects when another Redis process becomes the primary. Cost measurements, drills and fault
// trials all use it.
package primary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results"
)

const (
	pollInterval   = 100 * time.Millisecond
	requestTimeout = time.Second
	startTimeout   = 5 * time.Second
)

var errNoPrimary = errors.New("there is no primary")

// Observer observes which Redis process is the primary of each shard, on servers that it
// knows only by address. It finds the primary as a new client would: through Sentinel, from
// CLUSTER SLOTS, or by dialing the endpoint again. It sends only read-only commands, and
// only when it is polled or a Sentinel announces a new primary.
//
// Client errors are not evidence of a failover, since a stall or a dropped connection causes them too.
// The evidence is that a process with a different run_id has become the primary.
type Observer struct {
	redis         env.Redis
	start         time.Time // the origin of the times in a Change
	shards        []*shard
	clientTimeout time.Duration
	// directories are the Sentinels or cluster nodes that can be asked for the primary's address. There are
	// none if Redis is known only by a single endpoint.
	directories []*redis.Client
	stop        context.CancelFunc
	listeners   sync.WaitGroup

	attempts atomic.Int64

	mu      sync.Mutex
	changes []results.PrimaryChange
}

// shard is what an Observer knows about one shard.
type shard struct {
	*Observer
	index    int
	rejected bool // the latest login failed; guarded by mu

	observing sync.Mutex // guards the fields below
	lookups   int
	current   observation
	// former holds the replaced primaries that have not been demoted yet. Its keys are indexes into changes.
	// Clients that are still connected to such a primary have not noticed the failover.
	former map[int]observation
}

// observation is a primary that answered, with the connection to it.
type observation struct {
	results.RedisProcess
	conn      *redis.Client
	invokedNS int64
	uptime    time.Duration // negative if unknown
	primary   bool          // the server reported the role "master"; false if it reports no role
}

// Observe identifies the current primaries and returns an Observer for them. Times in its changes count from
// start. clientTimeout is how long the clients under test wait for a reply before they give up a connection.
func Observe(ctx context.Context, r env.Redis, start time.Time, clientTimeout time.Duration) (*Observer, error) {
	o := &Observer{redis: r, start: start, clientTimeout: max(clientTimeout, requestTimeout)}
	listening, stop := context.WithCancel(context.WithoutCancel(ctx))
	o.stop = stop
	for _, addr := range r.Sentinels {
		o.directories = append(o.directories, redis.NewClient(r.SentinelOptions(addr)))
	}
	if r.IsCluster() {
		for _, addr := range r.Addrs() {
			o.directories = append(o.directories, r.Client(r.DialAddr(addr)))
		}
	}
	for i := range r.AllShards() {
		s := &shard{Observer: o, index: i, lookups: i, former: map[int]observation{}}
		err := poll.Until(ctx, startTimeout, func() (err error) {
			s.current, err = s.probe(ctx, "")
			return err
		})
		if err != nil {
			o.Close()
			return nil, fmt.Errorf("identifying the primary: %w", err)
		}
		o.shards = append(o.shards, s)
	}
	for _, addr := range r.Sentinels {
		o.listeners.Go(func() { o.listen(listening, addr) })
	}
	return o, nil
}

// Observable reports whether a change of the primary would be noticed. Call it before Run
// or Poll.
func (o *Observer) Observable() bool {
	return len(o.directories) > 0 || o.shards[0].current.RunID != ""
}

// Changes returns the changes so far, oldest first.
func (o *Observer) Changes() []results.PrimaryChange {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.changes)
}

// Rejected returns an error with advice if a primary no longer accepts the credentials.
func (o *Observer) Rejected() error {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.ContainsFunc(o.shards, func(s *shard) bool { return s.rejected }) {
		return nil
	}
	advice := "if it changes, keep the current one in a file and use --redis-password-file"
	if file := o.redis.PasswordFile; file != "" {
		advice = "keep the current one in " + file + " (--redis-password-file)"
	}
	return fmt.Errorf("the password of the Redis user %s is rejected: %s", cmp.Or(o.redis.Username, "default"), advice)
}

// Attempts returns how many failovers the Sentinels have begun, including those that
// changed nothing.
func (o *Observer) Attempts() int64 { return o.attempts.Load() }

// Poll observes the primaries once.
func (o *Observer) Poll(ctx context.Context) {
	for _, s := range o.shards {
		s.poll(ctx)
	}
}

// Each calls f concurrently with the connection to each shard's last known primary, and waits for the calls.
func (o *Observer) Each(f func(shard int, conn *redis.Client)) {
	var wg sync.WaitGroup
	for _, s := range o.shards {
		wg.Go(func() {
			s.observing.Lock()
			conn := s.current.conn
			s.observing.Unlock() // a slow f must not delay the news of a failover
			f(s.index, conn)
		})
	}
	wg.Wait()
}

// Run observes the primaries until ctx ends. A shard that stalls does not delay the others.
func (o *Observer) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for _, s := range o.shards {
		wg.Go(func() {
			for poll.Sleep(ctx, pollInterval) == nil {
				s.poll(ctx)
			}
		})
	}
	wg.Wait()
}

// Close closes the connections. Run must have returned.
func (o *Observer) Close() {
	o.stop()
	o.listeners.Wait()
	for _, c := range o.directories {
		_ = c.Close()
	}
	for _, s := range o.shards {
		_ = s.current.conn.Close()
		for _, former := range s.former {
			_ = former.conn.Close()
		}
	}
}

// listen follows a Sentinel's events until ctx ends, and reconnects after errors
// (https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel/#pubsub-messages).
func (o *Observer) listen(ctx context.Context, addr string) {
	const tried, switched = "+try-failover", "+switch-master"
	sentinel := redis.NewSentinelClient(o.redis.SentinelOptions(addr))
	defer sentinel.Close()
	pubsub := sentinel.Subscribe(ctx, tried, switched)
	defer context.AfterFunc(ctx, func() { _ = pubsub.Close() })() // unblocks ReceiveMessage
	for ctx.Err() == nil {
		if m, err := pubsub.ReceiveMessage(ctx); err != nil {
			_ = poll.Sleep(ctx, time.Second)
		} else if m.Channel == tried {
			o.attempts.Add(1)
		} else if name, from, to := env.ParseSwitch(m.Payload); name == o.redis.MasterName {
			o.shards[0].switched(ctx, from, to)
		}
	}
}

// switched handles a Sentinel's announcement of a new primary. If the new one is a former primary, the
// Sentinels have failed back to it. It is then removed from s.former, or else observe would ignore it as a
// stale answer.
func (s *shard) switched(ctx context.Context, from, to string) {
	s.observing.Lock()
	for i, former := range s.former {
		if s.current.Addr == s.redis.DialAddr(from) && former.Addr == s.redis.DialAddr(to) {
			s.forget(i, s.now())
		}
	}
	s.observing.Unlock()
	s.observe(ctx, to)
}

func (s *shard) poll(ctx context.Context) {
	s.observe(ctx, "")
	s.observeFormer(ctx)
}

// observe records a change if another process has become the primary. It asks the server at addr, or locates
// the primary first if addr is "".
func (s *shard) observe(ctx context.Context, addr string) {
	s.observing.Lock()
	defer s.observing.Unlock()
	next, err := s.probe(ctx, addr)
	// Update s.rejected only after a success or an authentication error from Redis itself. An authentication
	// error from a Sentinel does not count, because Sentinels have their own password.
	if err == nil || redis.IsAuthError(err) && (s.redis.IsCluster() || !errors.Is(err, errNoPrimary)) {
		s.mu.Lock()
		s.rejected = err != nil
		s.mu.Unlock()
	}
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
		LastSeenNS: last.invokedNS, SeenNS: s.now(),
		// The process has restarted if it came up after the last observation. Allow one more second, because
		// Redis computes its uptime from whole seconds.
		Restart: next.uptime >= 0 && next.uptime < time.Duration(s.now()-last.invokedNS)+time.Second,
	})
}

// observeFormer checks whether the replaced primaries have been demoted. It uses the old connections, because a
// new connection to the endpoint would no longer reach them. It waits for a reply as long as a client would,
// because clients stay connected to a primary that only stalls.
func (s *shard) observeFormer(ctx context.Context) {
	s.observing.Lock()
	defer s.observing.Unlock()
	for i, former := range s.former {
		now, err := s.identify(ctx, former.conn, s.clientTimeout)
		if ctx.Err() != nil || err == nil && (now.primary || now.RunID != "") && now.is(former) {
			continue
		}
		s.forget(i, now.invokedNS)
	}
}

// forget records that the primary that was replaced in s.changes[change] stopped acting as a primary at time
// ns, and closes the connection to it.
func (s *shard) forget(change int, ns int64) {
	_ = s.former[change].conn.Close()
	delete(s.former, change)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.changes[change].DemotedNS = ns
}

// is reports whether two observations are of the same process.
func (s observation) is(other observation) bool {
	return s.RunID == other.RunID && (s.RunID != "" || s.Addr == other.Addr)
}

// probe identifies the primary at addr, on a new connection. If addr is "", it locates the
// primary first.
func (s *shard) probe(ctx context.Context, addr string) (_ observation, err error) {
	if addr == "" {
		if addr, err = s.locate(ctx); err != nil {
			return observation{}, err
		}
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
func (s *shard) locate(ctx context.Context) (string, error) {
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
			return "", errors.Join(errNoPrimary, err)
		}
		return net.JoinHostPort(addr[0], addr[1]), nil
	}
	shards, err := env.ReadShards(ctx, directory)
	for _, shard := range shards {
		if shard.Owns(s.redis.Shards[s.index].Slots[0].Start) {
			return shard.Primary, nil
		}
	}
	return "", errors.Join(errNoPrimary, err)
}

// identify reads a server's run_id and uptime. It fails if the server is a replica.
func (o *Observer) identify(ctx context.Context, conn *redis.Client, timeout time.Duration) (observation, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	s := observation{conn: conn, invokedNS: o.now(), uptime: -1}
	conn = conn.WithTimeout(timeout)
	s.Addr = conn.Options().Addr
	var info map[string]string
	var err error
	switch {
	case o.redis.Supports(env.CmdInfo):
		var text string
		text, err = conn.Info(ctx).Result()
		info = env.ParseInfo(text)
	case o.redis.Supports(env.CmdHello): // no ACL can deny HELLO
		hello := redis.NewMapStringInterfaceCmd(ctx, "hello", conn.Options().Protocol)
		err = conn.Process(ctx, hello)
		info = map[string]string{"role": fmt.Sprint(hello.Val()["role"])}
	default:
		return s, conn.Ping(ctx).Err()
	}
	if info["role"] == "slave" || info["role"] == "replica" {
		return s, errNoPrimary
	}
	s.primary = info["role"] == "master"
	s.RunID = info["run_id"]
	if seconds, err := strconv.Atoi(info["uptime_in_seconds"]); err == nil {
		s.uptime = time.Duration(seconds) * time.Second
	}
	return s, err
}

func (o *Observer) now() int64 { return int64(time.Since(o.start)) }
