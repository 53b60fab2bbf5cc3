package workloads

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"lockcost/env"
	"lockcost/workloads/clients"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/provider"
)

// Session is a path with established connections to a stack.
type Session struct {
	Locker  lock.Locker
	Guard   ledger.Guard // ledger.Absent without a ledger
	Intents Intents      // nil unless the path stores intents in a ledger; CreateIntent needs Settings.Provider
	// PoolSize and LedgerPoolSize are the numbers of connections of all instances. They are 0 if
	// there are none, or if all operations share one.
	PoolSize       int
	LedgerPoolSize int
	// ReleaseCommand is the command that releases the lock in place of a script, or "".
	ReleaseCommand string

	connections
	others        []*Session       // the instances after the first; see Settings.Instances
	provider      *provider.Client // nil without Settings.Provider
	providerKey   bool
	lockless      string           // the guard of a path without a lock
	watchdog      *redis.Watchdog  // nil if no lock is renewed
	adapter       *clients.Adapter // nil for a built-in locker
	sharedAdapter bool             // the adapter outlives the session
	scriptless    bool             // lockcost itself runs no script for the path
	ownsDB        bool

	earlierLockWait, earlierLedgerWait time.Duration // of the sessions that had the same pools before
}

// Open opens the path on the stack. It establishes connections, loads scripts
// and starts sessions, so that none of this is measured.
func (p Path) Open(ctx context.Context, stack *env.Stack, s Settings) (*Session, error) {
	session := &Session{Guard: ledger.Absent{}, providerKey: p.SendsProviderKey()}
	if p.service == nil {
		session.lockless = p.Guard().Name
	}
	if s.Provider != "" {
		session.provider = provider.NewClient(s.Provider)
	}
	err := p.open(ctx, stack, s, session)
	if err == nil {
		err = p.openInstances(ctx, stack, s, session)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("path %s: %w", p.Label(), err), session.Close())
	}
	session.earlierLockWait, session.earlierLedgerWait = session.PoolWaits()
	return session, nil
}

// open fills in the session. If it fails, the caller closes the session.
func (p Path) open(ctx context.Context, stack *env.Stack, s Settings, session *Session) (err error) {
	if err := session.connect(ctx, stack, p, p.Services(), s); err != nil {
		return err
	}
	for _, client := range session.pools() {
		session.PoolSize += client.PoolSize()
	}
	if session.redis != nil && stack.Redis.IsCluster() { // it has such a pool to each shard
		session.PoolSize += (len(stack.Redis.Shards) - 1) * session.redis.PoolSize()
	}
	if s.Ledger {
		session.db = s.DB
		if s.DB == nil {
			session.db, err = OpenLedger(ctx, stack, s, ledger.WithRTT(s.LedgerRTT), ledger.WithTimeout(s.LedgerTimeout))
			if err != nil {
				return err
			}
			session.ownsDB = true
		}
		session.LedgerPoolSize = session.db.PoolSize()
		session.Guard = p.Guard().open(session.db, s)
		if p.StoresIntent() {
			session.Guard, session.Intents = ledger.ReadingIntents(session.Guard), intents{session.db, session.provider}
		} else if p.ConfirmsIntent() {
			session.Guard = ledger.ReadingOrderIntents(session.Guard, provider.OrderIntentPrefix)
		}
	}
	if p.client != nil {
		session.PoolSize = 0 // the client has its own pool
		session.adapter, err = p.openClient(ctx, stack, s)
		if err == nil && s.Clients == nil {
			warmUp(ctx, session.adapter, s.Prefix)
		}
		session.Locker = session.adapter
		session.sharedAdapter = s.Clients != nil
	} else {
		session.Locker, err = p.locker(lockerDeps{p, s, session.connections})
	}
	if err != nil {
		return err
	}
	if err := p.chooseRelease(ctx, stack.Redis, s, session); err != nil {
		return err
	}
	session.watchdog, _ = session.Locker.(*redis.Watchdog)
	switch {
	case s.AcquireTimeout == 0:
	case p.client != nil:
		session.Locker = session.adapter.Blocking(s.AcquireTimeout)
	case p.value("poll") != "":
		shortest, longest := p.PollInterval()
		session.Locker = lock.Poll(session.Locker, s.AcquireTimeout, shortest, longest)
	default:
		session.Locker = lock.Retry(session.Locker, s.AcquireTimeout)
	}
	switch service := p.minter(); {
	case service != nil:
		session.Locker = lock.WithMinter(session.Locker, session.services[service].(lock.Minter))
	case p.value("token") == "ledger" && session.db == nil:
		return errors.New("token=ledger needs a ledger")
	case p.value("token") == "ledger":
		session.Locker = lock.WithMinter(session.Locker, session.db)
	}
	return nil
}

// chooseRelease makes a plain Redis lock release with a command if the path asks for that, or if Redis runs no scripts
// and the path does not insist on one.
func (p Path) chooseRelease(ctx context.Context, r env.Redis, s Settings, session *Session) (err error) {
	locker, plain := session.Locker.(*redis.Locker)
	switch chosen := p.chosen[releaseOption.name]; {
	case !plain:
	case chosen == "command":
		session.ReleaseCommand, err = locker.ReleaseWithCommand(ctx, s.Prefix)
	case chosen == "" && !r.Supports(env.CmdEval):
		if session.ReleaseCommand, err = locker.ReleaseWithCommand(ctx, s.Prefix); err != nil {
			return fmt.Errorf("this endpoint lacks %s (%s); %w", env.CmdEval, r.Unavailable[env.CmdEval], err)
		}
	}
	session.scriptless = p.Control || p.client != nil || plain && !locker.UsesScripts()
	return err
}

// LibraryOnRedis reports whether the lock is taken by a library on Redis. Only the servers can count the requests
// of such a lock.
func (s *Session) LibraryOnRedis() bool { return s.adapter != nil && s.redis != nil }

// Optimistic reports whether the path has no lock, and relies on the ledger to reject the later of two jobs.
func (s *Session) Optimistic() bool { return s.lockless == "version" }

// WaitsInLedger reports whether a row lock is the only lock.
func (s *Session) WaitsInLedger() bool { return s.lockless == "row-lock" }

// readMargin is added to the longest expected wait to get the socket read timeout.
const readMargin = time.Second

// redisConfig returns the configuration of the path's client of Redis or of the Redlock nodes.
func (p Path) redisConfig(stack *env.Stack, s Settings) (redis.Config, error) {
	size, err := p.PoolSize(stack, s, env.KindRedis)
	config := newRedisConfig(stack, s, size)
	config.Shared = p.SharesConnection(s)
	return config, err
}

func newRedisConfig(stack *env.Stack, s Settings, poolSize int) redis.Config {
	r := stack.Redis
	config := redis.Config{
		Redis: r, Owned: stack.Owned, PoolSize: poolSize, RTT: s.RedisRTT,
		ReadTimeout: max(s.OpTimeout, s.WaitTimeout) + readMargin,
	}
	if r.IsCluster() {
		config.Cluster = r.Addrs()
	}
	return config
}

// openRedis returns a client whose pool is not filled in advance.
func (p Path) openRedis(ctx context.Context, stack *env.Stack, s Settings) (*redis.Client, error) {
	config, err := p.redisConfig(stack, s)
	if err != nil {
		return nil, err
	}
	return redis.Open(ctx, config)
}

// Check verifies that the servers have the features and permissions that the path needs.
// The error names what is missing and suggests a fix.
func (p Path) Check(ctx context.Context, session *Session, s Settings) error {
	if session.redis != nil {
		needs := redis.Requirements{
			Path: p.Label(), Prefix: s.Prefix,
			Tokens: p.countsInRedis(), WaitAOF: p.needsFsync, Scriptless: session.scriptless,
		}
		if p.waitsForReplicas && p.client == nil {
			needs.Replicas = s.WaitReplicas
		}
		if err := redis.Check(ctx, session.redis, needs); err != nil {
			return err
		}
	}
	if err := session.redlockNodes.Do(ctx, func(client *redis.Client) error {
		return redis.Check(ctx, client, redis.Requirements{Path: p.Label(), Prefix: s.Prefix})
	}); err != nil {
		return err
	}
	for _, client := range session.services {
		if err := client.Check(ctx); err != nil {
			return err
		}
	}
	if session.adapter != nil {
		return p.checkExclusion(ctx, session.adapter, s)
	}
	return nil
}

// Probe opens the path with one connection, runs Check, and closes it.
func (p Path) Probe(ctx context.Context, stack *env.Stack, s Settings) error {
	s.Workers = 1
	session, err := p.Open(ctx, stack, s)
	if err != nil {
		return err
	}
	return errors.Join(p.Check(ctx, session, s), session.Close())
}

// HasLock reports whether the replicated Redis has the path's lock with the given name.
func (p Path) HasLock(ctx context.Context, stack *env.Stack, s Settings, name string) (bool, error) {
	c, err := p.openRedis(ctx, stack, s)
	if err != nil {
		return false, err
	}
	found, err := c.Exists(ctx, p.StoredKey(s.Prefix, name))
	return found, errors.Join(err, c.Close())
}

// RemoveLocks deletes the path's locks with the given names from the replicated Redis,
// whoever holds them, and returns how many existed.
func (p Path) RemoveLocks(ctx context.Context, stack *env.Stack, s Settings, names iter.Seq[string]) (int64, error) {
	c, err := p.openRedis(ctx, stack, s)
	if err != nil {
		return 0, err
	}
	var keys []string
	for name := range names {
		keys = append(keys, p.StoredKey(s.Prefix, name))
	}
	n, err := c.Remove(ctx, keys)
	return n, errors.Join(err, c.Close())
}

// PoolWaits returns the total time that operations have waited for a free
// connection since the session was opened, to the lock service and to the ledger.
func (s *Session) PoolWaits() (lock, ledger time.Duration) {
	for _, c := range s.pools() {
		lock += c.PoolWait()
	}
	for _, other := range s.others {
		wait, _ := other.PoolWaits()
		lock += wait
	}
	if s.db != nil {
		ledger = s.db.PoolWait()
	}
	return lock - s.earlierLockWait, ledger - s.earlierLedgerWait
}

// RoundTrips counts the round trips that a session has made.
type RoundTrips struct {
	Redis  *int64 // nil if the lock also uses connections that are not counted
	Lock   *int64 // set if Redis is nil, as the sum over all lock servers; nil for a lock library
	Ledger *int64 // nil without a ledger; includes those of sessions that share the pool
}

// RoundTrips returns the round trips so far.
func (s *Session) RoundTrips() (r RoundTrips) {
	var n int64
	for _, instance := range append([]*Session{s}, s.others...) {
		n += instance.requests.Load()
		for _, client := range instance.redisClients() {
			n += client.RoundTrips()
		}
	}
	switch {
	case s.adapter != nil:
	case len(s.services)+len(s.redlockNodes) > 0:
		r.Lock = &n
	default:
		r.Redis = &n
	}
	if s.db != nil {
		r.Ledger = new(s.db.RoundTrips())
	}
	return r
}

// SessionsLost returns how many lock service sessions have expired or been disconnected,
// each losing all its locks.
func (s *Session) SessionsLost() (n int64) {
	for _, client := range s.services {
		n += client.SessionsLost()
	}
	return n
}

// Close releases everything that the session does not share with others.
func (s *Session) Close() error {
	var errs []error
	for _, other := range s.others {
		errs = append(errs, other.Close())
	}
	if s.adapter != nil && !s.sharedAdapter {
		errs = append(errs, s.adapter.Close())
	}
	if s.provider != nil {
		s.provider.Close()
	}
	if s.watchdog != nil {
		errs = append(errs, s.watchdog.Close())
	}
	if !s.borrowed {
		errs = append(errs, redis.Quorum(s.redisClients()).Close())
	}
	for _, client := range s.services {
		errs = append(errs, client.Close())
	}
	if s.ownsDB {
		errs = append(errs, s.db.Close())
	}
	return errors.Join(errs...)
}

// Err returns the error that made the path's adapter unusable, if any.
func (s *Session) Err() error {
	if s.adapter == nil {
		return nil
	}
	return s.adapter.Err()
}
