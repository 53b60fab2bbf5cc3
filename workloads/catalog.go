package workloads

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"lockcost/env/spelling"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// Catalog lists the controls, the locks without a guard, and the named combinations of a lock and a guard.
func Catalog() []Path {
	all := locks()
	for _, service := range Services() {
		all = append(all, servicePath(service))
	}
	for _, client := range clients.Catalog() {
		all = append(all, clientPath(client))
	}
	find := func(name string) Path { return all[slices.IndexFunc(all, func(p Path) bool { return p.Name == name })] }
	setnx, none := find("setnx"), Path{locker: noLock}
	key := option{
		name: "key", values: []string{"charge", "marker"}, help: "the unique key is on the charge, or on a marker row",
	}
	withIntent := func(form string) Path {
		intent := providerKeyOption
		intent.values = []string{form}
		return pair(form, setnx, "conditional", releaseOption, poolOption, pollOption, intent).withPayment()
	}
	return append(all,
		pair("fencing", setnx, "token", tokenOption(), releaseOption, poolOption, pollOption),
		pair("insert-first", setnx, "marker", releaseOption, poolOption, pollOption),
		pair("idempotent", setnx, "unique", key, releaseOption, poolOption, pollOption),
		pair("conditional", setnx, "conditional", releaseOption, poolOption, pollOption),
		withIntent(intentInJob), withIntent(intentWithOrder),
		pair("combined", find("setnx-wait"), "token+unique",
			tokenOption(), roundTripsOption, releaseOption, poolOption, pollOption),
		pair("optimistic", none, "version"),
		pair("row-lock", none, "row-lock"),
	)
}

// pair combines the lock of p with a guard, and returns the result as a path with its own name.
func pair(name string, p Path, guard string, options ...option) Path {
	p.lock, p.Name, p.options = p.Name, name, options
	p.Summary = cmp.Or(p.lock, "no lock")
	p.setGuard(guard)
	p.named = true
	return p
}

// locks lists the controls and the locks that are implemented here for Redis.
func locks() []Path {
	return []Path{
		{
			Name: "null", Kind: KindControl, Control: true,
			Summary: "no lock: measures the overhead of the load generator",
			locker:  noLock,
		},
		{
			Name: "ping", Kind: KindControl, Control: true,
			Summary: "one PING instead of a lock: measures the cost of a round trip",
			service: Redis,
			locker:  func(p lockerDeps) (lock.Locker, error) { return redis.NewPing(p.redis), nil },
		},
		{
			Name: "setnx", Kind: KindSingleNode,
			Summary: "SET NX PX, released by compare-and-delete",
			options: []option{
				{name: "form", values: []string{"command", "script"},
					help: "one command, or SETNX and PEXPIRE in a script"},
				releaseOption, poolOption, pollOption,
			},
			service: Redis, tokens: true,
			locker: newSetNX,
		},
		{
			Name: "watchdog", Kind: KindSingleNode,
			Summary: "setnx with a lease renewed every TTL/3, as in Redisson",
			options: []option{
				{name: "notify", values: []string{"no", "yes"}, help: "cancel the holder's context when the lock is lost"},
				poolOption, pollOption,
			},
			service: Redis, renews: true,
			locker: func(p lockerDeps) (lock.Locker, error) {
				return redis.NewWatchdog(p.redis, redis.WatchdogOptions{Notify: p.value("notify") == "yes"}), nil
			},
		},
		{
			Name: "setnx-then-wait", Kind: KindReplicated,
			Summary: "setnx, and WAIT after its reply; rolled back unless enough replicas acknowledge",
			options: []option{releaseOption, poolOption, pollOption},
			service: Redis, waitsForReplicas: true, awaitsReply: true, tokens: true,
			locker: newSetNXWait,
		},
		{
			Name: "setnx-wait", Kind: KindReplicated,
			Summary: "setnx and WAIT in one pipeline; rolled back unless enough replicas acknowledge",
			options: []option{roundTripsOption, releaseOption, poolOption, pollOption},
			service: Redis, waitsForReplicas: true, tokens: true,
			locker: newSetNXWait,
		},
		{
			Name: "waitaof", Kind: KindReplicated,
			Summary: "setnx, granted once primary and replicas have fsynced (WAITAOF, Redis 7.2)",
			options: []option{roundTripsOption, releaseOption, poolOption, pollOption},
			service: Redis, waitsForReplicas: true, needsFsync: true,
			locker: func(p lockerDeps) (lock.Locker, error) {
				return redis.NewWaitAOF(p.redis, p.waitOptions())
			},
		},
		{
			Name: "redlock", Kind: KindReplicated,
			Summary: "a lock on a quorum of independent Redis servers (redsync)",
			options: []option{poolOption, pollOption},
			service: RedlockNodes,
			locker:  func(p lockerDeps) (lock.Locker, error) { return redis.NewRedlock(p.redlockNodes) },
		},
	}
}

// servicePath returns the path for a lock service other than Redis.
func servicePath(service *lock.Service) Path {
	p := Path{
		Name: service.Path, Kind: KindReplicated, Summary: service.Summary, service: service, tokens: service.Tokens,
		locker: func(p lockerDeps) (lock.Locker, error) { return p.services[service], nil },
	}
	if service.MaxNodes == 1 {
		p.Kind = KindSingleNode
	}
	return p
}

func noLock(lockerDeps) (lock.Locker, error) { return lock.Null{}, nil }

func newSetNX(p lockerDeps) (lock.Locker, error) {
	switch {
	case p.countsInRedis():
		return redis.NewFencing(p.redis, p.Prefix), nil
	case p.value("form") == "script":
		return redis.NewSetNXScript(p.redis), nil
	}
	return redis.NewSetNX(p.redis), nil
}

func newSetNXWait(p lockerDeps) (lock.Locker, error) {
	if p.countsInRedis() {
		return redis.NewFencingWait(p.redis, p.Prefix, p.waitOptions())
	}
	return redis.NewSetNXWait(p.redis, p.waitOptions())
}

func (p lockerDeps) waitOptions() redis.WaitOptions {
	return redis.WaitOptions{Replicas: p.WaitReplicas, Timeout: p.WaitTimeout, RoundTrips: p.AcquireRoundTrips(p.Settings)}
}

// Remedies returns the names of the paths that are compared by default: the plain lock, each remedy as most people
// write it, followed by its cheaper form, and last the recommended design. pool is as in Settings. With SharedPool,
// setnx-wait is left out, because it would do the same as setnx-then-wait.
func Remedies(pool int) []string {
	names := []string{"setnx", "setnx-then-wait", "setnx-wait", "fencing", "insert-first", "idempotent", "intent"}
	return slices.DeleteFunc(names, func(name string) bool { return pool == SharedPool && name == "setnx-wait" })
}

// DefaultControls returns the controls that a run measures beside its paths.
func DefaultControls() []Path {
	return slices.DeleteFunc(Catalog(), func(p Path) bool { return p.Name != "ping" })
}

// All returns all paths except the controls and the libraries that need an adapter.
func All() []Path {
	return slices.DeleteFunc(Catalog(), func(p Path) bool { return p.Control || p.client != nil })
}

// Find parses a path spec such as "setnx", "setnx-wait:round-trips=2" or
// "redisson:guard=conditional". Custom clients override built-in paths of the same name.
func Find(spec string, custom ...clients.Client) (Path, error) {
	name, rest, _ := strings.Cut(strings.TrimSpace(spec), ":")
	var all []Path
	for _, client := range custom {
		all = append(all, clientPath(client))
	}
	all = append(all, Catalog()...)
	names := make([]string, len(all))
	for i, p := range all {
		names[i] = p.Name
	}
	name = spelling.Choice(name, names)
	i := slices.Index(names, name)
	if i < 0 {
		return Path{}, fmt.Errorf("unknown path %q: the paths are %s", name, strings.Join(names, ", "))
	}
	p := all[i]
	if !p.named && !p.Control {
		p.options = append(p.options, guardOption(), tokenOption())
	}
	choosesKey := !p.Control && !p.ConfirmsIntent()
	if choosesKey {
		p.options = append(p.options, providerKeyOption)
	}
	if rest != "" {
		for setting := range strings.SplitSeq(rest, ":") {
			if err := p.set(setting); err != nil {
				return Path{}, err
			}
		}
	}
	switch {
	case p.chosen["key"] == "marker":
		p.Summary = p.lock
		p.setGuard("marker")
	case p.chosen["guard"] != "":
		p.setGuard(p.chosen["guard"])
	}
	if p.chosen[providerKeyOption.name] != "" && choosesKey {
		p = p.withPayment()
	}
	return p, cmp.Or(p.checkTokens(), p.checkIntent())
}

// withPayment adds to the path's summary how it pays.
func (p Path) withPayment() Path {
	switch {
	case p.StoresIntent():
		p.Summary += "; the job creates a payment intent with an idempotency key, stores it, and confirms the stored one"
	case p.ConfirmsIntent():
		p.Summary += "; the job confirms a payment intent that was stored with the order"
	case p.SendsProviderKey():
		p.Summary += "; the payment has an idempotency key"
	}
	return p
}
