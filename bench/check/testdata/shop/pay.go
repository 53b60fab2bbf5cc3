package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"net/url"
	"time"

	"github.com/redis/go-redis/v9"
)

var errBusy = errors.New("busy")

// accept is what comes before the lock. It writes keys that must not be taken for the lock.
func accept(ctx context.Context, order, card string) error {
	if unrelated("before") {
		must(db.Exec(one("INSERT INTO log VALUES (?)"), order))
	}
	if unrelated("after") {
		defer time.AfterFunc(20*time.Millisecond, func() { _, _ = db.Exec(one("INSERT INTO log SELECT ?"), order) })
	}
	if has("slow-repeat") { // as if the second instance were on a busy machine
		if _, err := db.Exec(one("INSERT INTO arrivals VALUES (?)"), order); err != nil {
			time.Sleep(800 * time.Millisecond)
		}
	}
	if has("caches") {
		cache.Set(ctx, "\xac\xed\x00\x05seen:"+order, "\xff\x00", time.Minute) // as Java's serialization does
	}
	if has("debounces") && !cache.SetNX(ctx, "submitted:"+order, 1, 30*time.Second).Val() {
		return errors.New("submitted twice")
	}
	if has("rate-limit") {
		if cache.Incr(ctx, "requests:"+order).Val() > 1 {
			return errors.New("too many requests")
		}
		cache.Expire(ctx, "requests:"+order, time.Minute)
	}
	later := func(delay time.Duration) error {
		time.AfterFunc(delay, func() { _ = try(func() { _ = pay(ctx, order, card) }) })
		return nil
	}
	switch {
	case has("never-pays"):
		return nil
	case has("asynchronous"):
		return later(0)
	case has("queue"):
		return cache.RPush(ctx, "waiting", order).Err()
	}
	if has("repeats-transaction") && try(func() { must(0, pay(ctx, order, card)) }) == nil {
		return nil // otherwise it runs again, as after a serialization failure
	}
	err := pay(ctx, order, card)
	switch {
	case errors.Is(err, errBusy) && has("busy-is-duplicate"):
		return nil
	case errors.As(err, new(*url.Error)) && has("retries-later"):
		return later(time.Second)
	}
	return err
}

func pay(ctx context.Context, order, card string) error {
	if has("stale-read") && isPaid(db, order) || has("done-marker") && cache.Exists(ctx, "done:"+order).Val() > 0 {
		return nil
	}
	release, err := acquire(ctx, order, card)
	if err != nil {
		return err
	}
	defer func() { release() }()
	for i := 0; has("loads-relations") && i < 10; i++ { // as an ORM does
		must(0, db.QueryRow(one("SELECT COUNT(*) FROM receipts WHERE order_id = ?"), order).Scan(new(int)))
	}
	if has("advisory-lock") {
		conn := must(db.Conn(ctx))
		defer conn.Close()
		must(conn.ExecContext(ctx, one("SELECT pg_advisory_lock(?)"), order))
		defer conn.ExecContext(ctx, one("SELECT pg_advisory_unlock(?)"), order)
	}
	tx := must(db.BeginTx(ctx, nil))
	defer tx.Rollback()
	err = charge(ctx, tx, order, card)
	if has("release-before-commit") {
		release()
		release = func() {}
	}
	if err != nil && has("no-release-on-error") {
		release = func() {}
	}
	if err != nil {
		return err
	}
	if err := tx.Commit(); err != nil || !has("done-marker") {
		return err
	}
	return cache.Set(ctx, "done:"+order, 1, 24*time.Hour).Err()
}

func isPaid(q interface{ QueryRow(string, ...any) *sql.Row }, order string) (paid bool) {
	query := one("SELECT paid FROM orders WHERE id = ?")
	if has("row-lock") {
		query += " FOR UPDATE"
	}
	must(0, q.QueryRow(query, order).Scan(&paid))
	return paid
}

// alreadyPaid is the answer to a request for a paid order.
func alreadyPaid() error {
	if has("refuses-paid") {
		return errors.New("sold out")
	}
	return nil
}

func charge(ctx context.Context, tx *sql.Tx, order, card string) error {
	checks := !has("stale-read") && !has("done-marker") && !has("no-paid-check")
	if checks && isPaid(tx, order) {
		return alreadyPaid()
	}
	if has("processing") && !cache.SetNX(ctx, "processing:"+order, 1, 24*time.Hour).Val() {
		return errBusy
	}
	if has("paid-first") {
		must(db.Exec(one("UPDATE orders SET paid = TRUE WHERE id = ?"), order))
		must(db.Exec(one("INSERT INTO charges SELECT id FROM orders WHERE id = ?"), order))
		_, err := callProvider(ctx, order, card)
		return err
	}
	payment, err := callProvider(ctx, order, card)
	for start := time.Now(); err != nil && has("persistent") && time.Since(start) < 4*time.Second; {
		time.Sleep(500 * time.Millisecond)
		payment, err = callProvider(ctx, order, card)
	}
	if err != nil && !has("ignore-decline") {
		return err
	}
	if has("slow-batch") {
		time.Sleep(lease() * 3 / 2)
	}
	if has("cache-before-commit") {
		must(0, cache.Del(ctx, "cached:"+order).Err())
	}
	if has("leaves-to-webhook") || record(tx, order) {
		return nil
	}
	if has("refunds-duplicate") {
		must(call(ctx, "POST", "/v1/refunds", "", "charge="+payment))
	}
	return alreadyPaid()
}

// record reports whether it has recorded the charge.
func record(tx *sql.Tx, order string) bool {
	if has("unique") {
		must(tx.Exec(one("INSERT INTO receipts VALUES (?)"), order))
	}
	changed := must(must(tx.Exec(one("UPDATE orders SET paid = TRUE WHERE id = ? AND NOT paid"), order)).RowsAffected())
	if changed == 0 && has("conditional") {
		return false
	}
	must(tx.Exec(one("INSERT INTO charges VALUES (?)"), order))
	return true
}

var (
	releaseScript = redis.NewScript(`return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1])`)
	renewScript   = redis.NewScript(
		`return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("PEXPIRE", KEYS[1], ARGV[2])`)
)

func lease() time.Duration {
	switch {
	case has("lease-in-ms"):
		return 10 * time.Millisecond
	case has("lease-in-hours"):
		return 10000 * time.Second
	case has("slow-batch"):
		return time.Second
	case has("no-lease"):
		return 0
	case has("short-lease"):
		return 2 * time.Second
	}
	return 20 * time.Second
}

func acquire(ctx context.Context, order, card string) (release func(), err error) {
	if has("no-lock") {
		return func() {}, nil
	}
	key, owner := "lock:"+order, rand.Text()
	switch {
	case has("lock-per-request"):
		key += ":" + owner + "1"
	case has("lock-per-card"):
		key += ":" + card + "1"
	case has("global-lock"):
		key = "lock"
	}
	err = tryLock(ctx, key, owner)
	for errors.Is(err, errBusy) && has("waits") {
		time.Sleep(50 * time.Millisecond)
		err = tryLock(ctx, key, owner)
	}
	if err != nil && (errors.Is(err, errBusy) || !has("ignore-errors")) && !has("ignore-result") {
		return nil, err
	}
	if has("extends") {
		renewScript.Run(ctx, cache, []string{key}, owner, 2*lease().Milliseconds())
	}
	renewal := time.NewTicker(500 * time.Millisecond)
	if has("renews") {
		go func() {
			for range renewal.C {
				renewScript.Run(ctx, cache, []string{key}, owner, lease().Milliseconds())
			}
		}()
	}
	return func() {
		renewal.Stop()
		if has("plain-delete") {
			cache.Del(ctx, key)
		} else {
			releaseScript.Run(ctx, cache, []string{key}, owner)
		}
	}, nil
}

func tryLock(ctx context.Context, key, owner string) error {
	if has("get-then-set") {
		if n, err := cache.Exists(ctx, key).Result(); err != nil || n > 0 {
			return cmp.Or(err, errBusy)
		}
		return cache.Set(ctx, key, owner, lease()).Err()
	}
	if has("setnx-then-expire") {
		if acquired, err := cache.SetNX(ctx, key, owner, 0).Result(); err != nil || !acquired {
			return cmp.Or(err, errBusy)
		}
		return cache.Expire(ctx, key, lease()).Err()
	}
	if acquired, err := cache.SetNX(ctx, key, owner, lease()).Result(); err != nil || !acquired {
		return cmp.Or(err, errBusy)
	}
	return nil
}
