package main

import (
	"crypto/rand"
	"database/sql"
	"errors"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

var errBusy = errors.New("busy")

func balance(id string) string {
	return query[string](db, "SELECT balance FROM wallets WHERE id = $1", id)
}

func countCredits(id string) string {
	return query[string](db, "SELECT count(*) FROM credits WHERE id = $1", id)
}

func deposit(s session, id string) {
	exec(s, "UPDATE wallets SET balance = balance + 100 WHERE id = $1", id)
}

// creditOnce is correct whatever happens.
func creditOnce(id string) {
	transaction(func(tx session) {
		if exec(tx, "UPDATE wallets SET status = 'done' WHERE id = $1 AND status <> 'done'", id) {
			deposit(tx, id)
		}
	})
}

// withClaim runs f unless the work is done, or another request has claimed it and its lease has not ended.
func withClaim(lease time.Duration, f func(id string)) func(string) {
	return func(id string) {
		switch {
		case exec(db, `INSERT INTO claims (id, expires) VALUES ($1, now() + $2) ON CONFLICT (id)
			DO UPDATE SET expires = excluded.expires WHERE NOT claims.done AND claims.expires < now()`, id, lease):
			f(id)
		case !query[bool](db, "SELECT done FROM claims WHERE id = $1", id):
			panic(errBusy)
		}
	}
}

func creditIfNotDone(id string) {
	transaction(func(tx session) {
		if exec(tx, "UPDATE claims SET done = TRUE WHERE id = $1 AND NOT done", id) {
			deposit(tx, id)
		}
	})
}

var release = redis.NewScript(`return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1])`)

// locked runs f under a lock, and reports whether it has got the lock.
func locked(key string, lease time.Duration, f func()) bool {
	owner := rand.Text()
	if !must(cache.SetNX(ctx, key, owner, lease).Result()) {
		return false
	}
	defer release.Run(ctx, cache, []string{key}, owner)
	f()
	return true
}

// waitAndDeposit waits for its lock without a limit, as redis-py does by default.
func waitAndDeposit(lease time.Duration) func(string) {
	return func(id string) {
		for !locked("lock:"+id, lease, func() { deposit(db, id) }) {
			time.Sleep(100 * time.Millisecond)
		}
	}
}

func refuseUnless(ok bool) {
	if !ok {
		panic(errBusy)
	}
}

func later(delay time.Duration, f func()) { time.AfterFunc(delay, func() { _ = try(f) }) }

func every(period time.Duration, f func()) func() {
	return func() {
		for range time.Tick(period) {
			_ = try(f)
		}
	}
}

// inTurns is like every, but the two instances are half a second apart, so that they do not race by themselves.
func inTurns(f func()) func() {
	return func() {
		offset := time.Duration(cache.Incr(ctx, "instances").Val()) * time.Second / 2
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second + offset)))
		every(time.Second, f)()
	}
}

func audit(id string) {
	later(20*time.Millisecond, func() { exec(db, "INSERT INTO audit VALUES ($1)", id) })
}

func cachedBalance(id string) string {
	if value, err := cache.Get(ctx, "balance:"+id).Result(); err == nil {
		return value
	}
	value := balance(id)
	cache.Set(ctx, "balance:"+id, value, 30*time.Second)
	return value
}

var creditScript = redis.NewScript(
	`return redis.call("SADD", KEYS[1], "topup") == 1 and redis.call("INCRBY", KEYS[2], 100) or 0`)

// lockedCredit relies on its lock, which does not cover its read, and has no transaction.
func lockedCredit(lease time.Duration) func(string) {
	return func(id string) {
		if query[bool](db, "SELECT status = 'done' FROM wallets WHERE id = $1", id) {
			return
		}
		refuseUnless(locked("lock:"+id, lease, func() {
			deposit(db, id)
			exec(db, "UPDATE wallets SET status = 'done' WHERE id = $1", id)
		}))
	}
}

func enqueue(id string) { exec(db, "INSERT INTO jobs (id) VALUES ($1)", id) }

// nextJob returns the ID of the oldest job that is not done, or "". It takes no lock.
func nextJob(s session) (number int, id string) {
	err := s.QueryRow("SELECT number, id FROM jobs WHERE NOT done ORDER BY number LIMIT 1").Scan(&number, &id)
	if !errors.Is(err, sql.ErrNoRows) {
		must(0, err)
	}
	return number, id
}

func workOnce() {
	if number, id := nextJob(db); id != "" {
		creditOnce(id)
		exec(db, "UPDATE jobs SET done = TRUE WHERE number = $1", number)
	}
}

// exclusively runs f under a file lock in $DIR, which lockcost does not see as a step. Without it, two workers on a
// slow machine can take the same job in the serial runs, whose steps then never come again.
func exclusively(f func()) {
	file := must(os.Create(os.Getenv("DIR") + "worker.lock"))
	defer file.Close()
	must(0, syscall.Flock(int(file.Fd()), syscall.LOCK_EX))
	f()
}

// pollAfterPause returns a create function that starts a poller when it has not been called for three seconds. That is
// when lockcost has just finished watching the idle service.
func pollAfterPause() func(string) {
	var last time.Time
	start := sync.OnceFunc(func() { go every(40*time.Millisecond, func() { cache.SCard(ctx, "workers") })() })
	return func(string) {
		if !last.IsZero() && time.Since(last) > 3*time.Second {
			start()
		}
		last = time.Now()
	}
}

// withAdvisoryLock runs f under a lock on a connection of its own, and reports whether it has got the lock.
func withAdvisoryLock(id string, f func(id string)) (ok bool) {
	conn := must(db.Conn(ctx))
	defer conn.Close()
	if must(0, conn.QueryRowContext(ctx, "SELECT pg_try_advisory_lock(hashtext($1))", id).Scan(&ok)); ok {
		defer conn.ExecContext(ctx, "SELECT pg_advisory_unlock(hashtext($1))", id)
		f(id)
	}
	return ok
}

func status(id string) string {
	return query[string](db, "SELECT status FROM wallets WHERE id = $1", id)
}

func creditUnlessDone(id string) {
	if status(id) != "done" {
		exec(db, "UPDATE wallets SET balance = balance + 100, status = 'done' WHERE id = $1", id)
	}
}

func markThenDeposit(id string) {
	if exec(db, "INSERT INTO claims (id) VALUES ($1) ON CONFLICT DO NOTHING", id) {
		deposit(db, id)
	}
}

// book issues a ticket and then sets the seat's buyer, without a transaction.
func book(buyer string) func(string) {
	return func(id string) {
		refuseUnless(locked("lock:"+id, 20*time.Second, func() {
			refuseUnless(slices.Contains([]string{"new", buyer}, status(id)))
			exec(db, "INSERT INTO claims (id) VALUES ($1) ON CONFLICT DO NOTHING", id+" "+buyer)
			exec(db, "UPDATE wallets SET status = $2 WHERE id = $1", id, buyer)
		}))
	}
}

func count() { exec(db, "INSERT INTO audit DEFAULT VALUES") }

// createdHere holds the IDs of the wallets that this instance has created. It gets the first request for those.
var createdHere sync.Map
