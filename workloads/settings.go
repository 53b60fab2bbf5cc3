package workloads

import (
	"time"

	"lockcost/env"
	"lockcost/workloads/ledger"
)

// LockSettings are the same for every lock of an experiment.
type LockSettings struct {
	TTL            time.Duration // TTL of a lock, or of the session that holds it
	OpTimeout      time.Duration // timeout of a job, in addition to its payment and its wait for the lock
	AcquireTimeout time.Duration // how long to wait for a held lock; 0 for one attempt
	WaitReplicas   int
	WaitTimeout    time.Duration
}

// DefaultLockSettings returns the default settings, with which a lock waits for replicas as WAIT 1 100 does.
func DefaultLockSettings() LockSettings {
	return LockSettings{
		TTL: 30 * time.Second, OpTimeout: time.Second, WaitReplicas: 1, WaitTimeout: 100 * time.Millisecond,
	}
}

// Settings are common to all paths of a run.
type Settings struct {
	LockSettings
	Prefix    string // key prefix
	Workers   int    // maximum number of concurrent operations, and of connections in a pool
	Ledger    bool
	Tables    string        // prefix of the ledger's tables
	ForceTTL  bool          // the TTL overrides that in a lock library's configuration file
	RedisRTT  time.Duration // added to each round trip of a built-in Redis lock
	LedgerRTT time.Duration // added to each round trip, unless DB is set
	Provider  string        // host:port of the payment provider; "" if the caller does not use Session.Pay
	ClaimTTL  time.Duration // TTL of a claim, for guard=claim; 0 for the lock's TTL
	// LedgerTimeout is the timeout of each statement, unless DB is set: see ledger.WithTimeout.
	LedgerTimeout time.Duration
	// Instances is the number of clients that share the load of a path with a pool (see Path.HasPool); 0 means 1. Pool
	// is the size of each one's pool or SharedPool, unless the path has the option pool=. If it is 0, the size
	// follows from Demands.
	Instances, Pool int
	// Demands determines the size of the pools to each kind of server: see Path.PoolSize.
	Demands map[env.Kind]Demand
	// WatchLease lets Observe wait for the real lease of a custom client to end, if the client does
	// not renew a short one. Such a client may renew at a fixed interval. Waiting takes up to 30 s.
	WatchLease bool `json:"-"`
	// Nodes is how many servers to start for each service, by name; 0 means the
	// service's default.
	Nodes map[string]int
	// Clients, if set, keeps the adapters of lock libraries running between sessions, and enables the measurements
	// for clients.Trace. If it is nil, each session starts its own adapter.
	Clients *Clients `json:"-"`
	// Pools, if set, lends the sessions their connections to Redis. If it is nil, each session opens its own.
	Pools *Pools `json:"-"`
	// DB is a pool to the ledger that several sessions share; nil opens one for each.
	DB *ledger.DB `json:"-"`
	// SameProcessGroup keeps adapters in this process's group, so that they receive its
	// signals.
	SameProcessGroup bool

	instance int // the one that is being opened, from 0
}
