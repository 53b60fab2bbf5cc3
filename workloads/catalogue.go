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
	poolOption  = option{name: "pool", help: "connections of the lock client, 256 or one a worker by default"}
	guardOption = option{
		name: "guard", values: []string{"none", "token"},
		help: "of the ledger: none, or the lock's own token as in fencing",
	}
)

const fenceColumn = "a fence column"

// tokenOption chooses where tokens come from.
func tokenOption() option {
	o := option{
		name: "token", values: []string{"redis", "ledger"},
		help: "minted by the lock's script, by the ledger's sequence, or by another lock service as it numbers its writes",
	}
	for _, service := range Services() {
		if service.Tokens {
			o.values = append(o.values, service.Name)
		}
	}
	return o
}

// Catalogue lists all paths: first the controls, then the others by kind.
func Catalogue() []Path {
	all := []Path{
		{
			Name: "null", Kind: KindControl, Control: true,
			Summary: "no lock: the driver's own floor",
			locker:  noLock,
		},
		{
			Name: "ping", Kind: KindControl, Control: true,
			Summary: "one PING instead of a lock: the floor of a round trip",
			service: Redis,
			locker:  func(p parts) (lock.Locker, error) { return redis.NewPing(p.redis), nil },
		},
		{
			Name: "setnx", Kind: KindOneServer,
			Summary: "SET NX PX, released by compare-and-delete; nothing guards the ledger",
			options: []option{
				{name: "form", values: []string{string(redis.FormCommand), string(redis.FormScript)}, help: "one command, or SETNX and PEXPIRE in a script"},
				poolOption,
			},
			service: Redis,
			locker:  func(p parts) (lock.Locker, error) { return redis.NewSetNX(p.redis, redis.Form(p.value("form"))) },
		},
		{
			Name: "redislock", Kind: KindOneServer,
			Summary: "the lock of bsm/redislock, a library for Go",
			options: []option{poolOption},
			service: Redis,
			locker:  func(p parts) (lock.Locker, error) { return redis.NewRedislock(p.redis), nil },
		},
		{
			Name: "watchdog", Kind: KindOneServer,
			Summary: "the lock of setnx with the TTL as a lease that is renewed each third of it, as Redisson does",
			options: []option{
				{name: "notify", values: []string{"no", "yes"}, help: "stop in silence when the lock is lost, or end the holder's context"},
				poolOption,
			},
			service: Redis,
			locker: func(p parts) (lock.Locker, error) {
				return redis.NewWatchdog(p.redis, redis.WatchdogOptions{Notify: p.value("notify") == "yes"}), nil
			},
		},
		{
			Name: "setnx-wait", Kind: KindServers,
			Summary: "setnx, granted once WAIT has counted enough replicas, else undone",
			options: []option{
				{name: "round-trips", values: []string{"1", "2"}, help: "SET and WAIT pipelined, or one after the other"},
				poolOption,
			},
			service: Redis, replica: true,
			locker: func(p parts) (lock.Locker, error) {
				options := p.waitOptions()
				options.RoundTrips, _ = strconv.Atoi(p.value("round-trips"))
				return redis.NewSetNXWait(p.redis, options)
			},
		},
		{
			Name: "waitaof", Kind: KindServers,
			Summary: "setnx, granted once WAITAOF has counted the disks of the primary and of enough replicas (Redis 7.2)",
			options: []option{poolOption},
			service: Redis, replica: true, synced: true,
			locker: func(p parts) (lock.Locker, error) {
				return redis.NewWaitAOF(p.redis, redis.WaitAOFOptions{Local: 1, Replicas: p.WaitReplicas, Timeout: p.WaitTimeout})
			},
		},
		{
			Name: "redlock", Kind: KindServers,
			Summary: "a lock on a majority of independent Redis servers, by redsync",
			options: []option{
				{name: "fail-fast", values: []string{"no", "yes"}, help: "wait for every server's answer, or for a majority's"},
				poolOption,
			},
			service: Independents,
			locker: func(p parts) (lock.Locker, error) {
				return redis.NewRedlock(p.independents, redis.RedlockOptions{FailFast: p.value("fail-fast") == "yes"})
			},
		},
		{
			Name: "fencing", Kind: KindDownstream,
			Summary: "lock and token in one script; the ledger refuses a holder with an old token",
			options: []option{tokenOption(), poolOption},
			service: Redis, tokens: true,
			locker: newFencing,
			guard:  (*ledger.DB).Token, column: fenceColumn,
		},
		{
			Name: "idempotent", Kind: KindDownstream,
			Summary: "the lock of setnx; the ledger ignores a repeat by a unique key",
			options: []option{
				{
					name: "key", values: []string{"marker", "charge"},
					help: "the unique key is on an extra marker row, or on the charge itself",
				},
				poolOption,
			},
			service: Redis,
			locker:  func(p parts) (lock.Locker, error) { return redis.NewSetNX(p.redis, redis.FormCommand) },
			guard:   (*ledger.DB).UniqueKey, column: "a unique key on the charge",
		},
		{
			Name: "conditional", Kind: KindDownstream,
			Summary: "the lock of setnx; the ledger charges only an unpaid order (UPDATE … WHERE paid = 0)",
			options: []option{poolOption},
			service: Redis,
			locker:  func(p parts) (lock.Locker, error) { return redis.NewSetNX(p.redis, redis.FormCommand) },
			guard:   (*ledger.DB).Conditional,
		},
		{
			Name: "optimistic", Kind: KindDownstream,
			Summary: "no lock at all: the ledger refuses a charge whose order has changed since it was read",
			locker:  noLock,
			guard:   (*ledger.DB).Version, column: "a version column",
		},
		{
			Name: "row-lock", Kind: KindDownstream,
			Summary: "no lock service: the ledger locks the order's row while it is read and charged (SELECT … FOR UPDATE)",
			locker:  noLock,
			guard:   (*ledger.DB).RowLock,
		},
		{
			Name: "combined", Kind: KindDownstream,
			Summary: "lock, token and WAIT; the ledger refuses an old token and ignores a repeat",
			options: []option{tokenOption(), poolOption},
			service: Redis, replica: true, tokens: true,
			locker: newCombined,
			guard:  (*ledger.DB).Combined, column: "a fence column and a unique key",
		},
	}
	for _, service := range Services() {
		all = append(all, pathOf(service))
	}
	for _, client := range clients.Catalogue() {
		all = append(all, clientPath(client))
	}
	kinds := []Kind{KindControl, KindOneServer, KindServers, KindDownstream}
	slices.SortStableFunc(all, func(a, b Path) int { return slices.Index(kinds, a.Kind) - slices.Index(kinds, b.Kind) })
	return all
}

// pathOf returns the path for a lock service other than Redis.
func pathOf(service *lock.Service) Path {
	p := Path{
		Name: service.Path, Kind: KindServers, Summary: service.Summary, service: service,
		locker: func(p parts) (lock.Locker, error) { return p.services[service], nil },
	}
	if service.Most == 1 {
		p.Kind = KindOneServer
	}
	if service.Tokens {
		p.options = []option{guardOption}
	}
	return p
}

// parts has what a path needs to build its locker. The clients include only
// those that the path uses.
type parts struct {
	Path
	Settings
	connections
}

func noLock(parts) (lock.Locker, error) { return lock.Null{}, nil }

func (p parts) waitOptions() redis.WaitOptions {
	return redis.WaitOptions{Replicas: p.WaitReplicas, Timeout: p.WaitTimeout}
}

func newFencing(p parts) (lock.Locker, error) {
	if p.value("token") == "redis" {
		return redis.NewFencing(p.redis, p.Prefix), nil
	}
	plain, err := redis.NewSetNX(p.redis, redis.FormCommand)
	if err != nil {
		return nil, err
	}
	return p.minted(plain)
}

func newCombined(p parts) (lock.Locker, error) {
	if p.value("token") == "redis" {
		return redis.NewFencingWait(p.redis, p.Prefix, p.waitOptions())
	}
	waited, err := redis.NewSetNXWait(p.redis, p.waitOptions())
	if err != nil {
		return nil, err
	}
	return p.minted(waited)
}

// minted adds tokens from another source to a locker.
func (p parts) minted(locker lock.Locker) (lock.Locker, error) {
	if service := p.minter(); service != nil {
		return lock.WithMinter(locker, p.services[service].Minter()), nil
	}
	if p.db == nil {
		return nil, errors.New("token=ledger needs a ledger")
	}
	return lock.WithMinter(locker, p.db), nil
}

// Beside returns the paths that run beside all others in every round: only
// ping, a single round trip.
func Beside() []Path {
	return some(func(p Path) bool { return p.Name == "ping" })
}

// All returns all paths except the controls and the lock clients of other
// languages.
func All() []Path {
	return some(func(p Path) bool { return !p.Control && p.client == nil })
}

func some(which func(Path) bool) []Path {
	return slices.DeleteFunc(Catalogue(), func(p Path) bool { return !which(p) })
}
