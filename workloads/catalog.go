package workloads

import (
	"errors"
	"slices"
	"strconv"

	"lockcost/workloads/clients"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// Options that several paths share.
var (
	poolOption  = option{name: "pool", help: "connection pool size; default: one per worker, up to 256"}
	guardOption = option{
		name: "guard", values: []string{"none", "token"},
		help: "whether the ledger checks the lock's fencing token",
	}
)

const fenceColumn = "a fence column"

// tokenOption chooses where tokens come from.
func tokenOption() option {
	o := option{
		name: "token", values: []string{"redis", "ledger"},
		help: "source of fencing tokens",
	}
	for _, service := range Services() {
		if service.Tokens {
			o.values = append(o.values, service.Name)
		}
	}
	return o
}

// Catalog lists all paths: first the controls, then the others by kind.
func Catalog() []Path {
	all := []Path{
		{
			Name: "null", Kind: KindControl, Control: true,
			Summary: "no lock: the overhead of the load driver",
			locker:  noLock,
		},
		{
			Name: "ping", Kind: KindControl, Control: true,
			Summary: "one PING instead of a lock: the cost of a round trip",
			service: Redis,
			locker:  func(p lockerDeps) (lock.Locker, error) { return redis.NewPing(p.redis), nil },
		},
		{
			Name: "setnx", Kind: KindSingleNode,
			Summary: "SET NX PX, released by compare-and-delete; no guard in the ledger",
			options: []option{
				{name: "form", values: []string{"command", "script"},
					help: "one command, or SETNX and PEXPIRE in a script"},
				poolOption,
			},
			service: Redis,
			locker:  newSetNX,
		},
		{
			Name: "watchdog", Kind: KindSingleNode,
			Summary: "setnx with a lease renewed every TTL/3, as in Redisson",
			options: []option{
				{name: "notify", values: []string{"no", "yes"}, help: "cancel the holder's context when the lock is lost"},
				poolOption,
			},
			service: Redis,
			locker: func(p lockerDeps) (lock.Locker, error) {
				return redis.NewWatchdog(p.redis, redis.WatchdogOptions{Notify: p.value("notify") == "yes"}), nil
			},
		},
		{
			Name: "setnx-wait", Kind: KindReplicated,
			Summary: "setnx, granted once enough replicas acknowledge (WAIT), else rolled back",
			options: []option{
				{name: "round-trips", values: []string{"1", "2"}, help: "SET and WAIT pipelined, or sequential"},
				poolOption,
			},
			service: Redis, waitsForReplicas: true,
			locker: func(p lockerDeps) (lock.Locker, error) {
				options := p.waitOptions()
				options.RoundTrips, _ = strconv.Atoi(p.value("round-trips"))
				return redis.NewSetNXWait(p.redis, options)
			},
		},
		{
			Name: "waitaof", Kind: KindReplicated,
			Summary: "setnx, granted once primary and replicas have fsynced (WAITAOF, Redis 7.2)",
			options: []option{poolOption},
			service: Redis, waitsForReplicas: true, needsFsync: true,
			locker: func(p lockerDeps) (lock.Locker, error) {
				return redis.NewWaitAOF(p.redis, redis.WaitAOFOptions{Local: 1, Replicas: p.WaitReplicas, Timeout: p.WaitTimeout})
			},
		},
		{
			Name: "redlock", Kind: KindReplicated,
			Summary: "a lock on a quorum of independent Redis servers (redsync)",
			options: []option{
				{name: "fail-fast", values: []string{"no", "yes"}, help: "return as soon as a quorum has replied"},
				poolOption,
			},
			service: RedlockNodes,
			locker: func(p lockerDeps) (lock.Locker, error) {
				return redis.NewRedlock(p.redlockNodes, redis.RedlockOptions{FailFast: p.value("fail-fast") == "yes"})
			},
		},
		{
			Name: "fencing", Kind: KindGuarded,
			Summary: "lock and token in one script; the ledger rejects stale tokens",
			options: []option{tokenOption(), poolOption},
			service: Redis, tokens: true,
			locker: newFencing,
			guard:  (*ledger.DB).Token, schemaChange: fenceColumn,
		},
		{
			Name: "idempotent", Kind: KindGuarded,
			Summary: "setnx; a unique key in the ledger rejects duplicate charges",
			options: []option{
				{
					name: "key", values: []string{"charge", "marker"},
					help: "the unique key is on the charge itself, or on an extra marker row",
				},
				poolOption,
			},
			service: Redis,
			locker:  newSetNX,
			guard:   (*ledger.DB).UniqueKey, schemaChange: "a unique key on the charge",
		},
		{
			Name: "conditional", Kind: KindGuarded,
			Summary: "setnx; the ledger charges only an unpaid order (UPDATE … WHERE paid = 0)",
			options: []option{poolOption},
			service: Redis,
			locker:  newSetNX,
			guard:   (*ledger.DB).Conditional,
		},
		{
			Name: "optimistic", Kind: KindGuarded,
			Summary: "no lock; the ledger rejects a charge if the order's version has changed",
			locker:  noLock,
			guard:   (*ledger.DB).Version, schemaChange: "a version column",
		},
		{
			Name: "row-lock", Kind: KindGuarded,
			Summary: "no lock service; the ledger locks the order's row (SELECT … FOR UPDATE)",
			locker:  noLock,
			guard:   (*ledger.DB).RowLock,
		},
		{
			Name: "combined", Kind: KindGuarded,
			Summary: "lock, token and WAIT; the ledger rejects stale tokens and duplicate charges",
			options: []option{tokenOption(), poolOption},
			service: Redis, waitsForReplicas: true, tokens: true,
			locker: newCombined,
			guard:  (*ledger.DB).Combined, schemaChange: "a fence column and a unique key",
		},
	}
	for _, service := range Services() {
		all = append(all, servicePath(service))
	}
	for _, client := range clients.Catalog() {
		all = append(all, clientPath(client))
	}
	kinds := []Kind{KindControl, KindSingleNode, KindReplicated, KindGuarded}
	slices.SortStableFunc(all, func(a, b Path) int { return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind) })
	return all
}

// servicePath returns the path for a lock service other than Redis.
func servicePath(service *lock.Service) Path {
	p := Path{
		Name: service.Path, Kind: KindReplicated, Summary: service.Summary, service: service,
		locker: func(p lockerDeps) (lock.Locker, error) { return p.services[service], nil },
	}
	if service.MaxNodes == 1 {
		p.Kind = KindSingleNode
	}
	if service.Tokens {
		p.options = []option{guardOption}
	}
	return p
}

// lockerDeps holds what a path needs to build its locker. Only the connections that the
// path uses are set.
type lockerDeps struct {
	Path
	Settings
	connections
}

func noLock(lockerDeps) (lock.Locker, error) { return lock.Null{}, nil }

func (p lockerDeps) waitOptions() redis.WaitOptions {
	return redis.WaitOptions{Replicas: p.WaitReplicas, Timeout: p.WaitTimeout}
}

func newSetNX(p lockerDeps) (lock.Locker, error) {
	if p.value("form") == "script" {
		return redis.NewSetNXScript(p.redis), nil
	}
	return redis.NewSetNX(p.redis), nil
}

func newFencing(p lockerDeps) (lock.Locker, error) {
	if p.value("token") == "redis" {
		return redis.NewFencing(p.redis, p.Prefix), nil
	}
	return p.withMinter(redis.NewSetNX(p.redis))
}

func newCombined(p lockerDeps) (lock.Locker, error) {
	if p.value("token") == "redis" {
		return redis.NewFencingWait(p.redis, p.Prefix, p.waitOptions())
	}
	waited, err := redis.NewSetNXWait(p.redis, p.waitOptions())
	if err != nil {
		return nil, err
	}
	return p.withMinter(waited)
}

// withMinter adds tokens from another source to a locker.
func (p lockerDeps) withMinter(locker lock.Locker) (lock.Locker, error) {
	if service := p.minter(); service != nil {
		return lock.WithMinter(locker, p.services[service].Minter()), nil
	}
	if p.db == nil {
		return nil, errors.New("token=ledger needs a ledger")
	}
	return lock.WithMinter(locker, p.db), nil
}

// DefaultControls returns the controls that are measured in every round.
func DefaultControls() []Path {
	return slices.DeleteFunc(Catalog(), func(p Path) bool { return p.Name != "ping" })
}

// All returns all paths except the controls and the libraries that need an adapter.
func All() []Path {
	return slices.DeleteFunc(Catalog(), func(p Path) bool { return p.Control || p.client != nil })
}
