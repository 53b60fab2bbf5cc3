package main

import (
	"cmp"
	"crypto/rand"
	"database/sql"
	"errors"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

var errBusy = errors.New("busy")

// accept is what comes before the lock. It writes keys that must not be taken for the lock.
func accept(order, card string) error {
	if has("slow-repeat") { // as if the second instance were on a busy machine
		if _, err := db.Exec("INSERT INTO arrivals VALUES (" + order + ")"); err != nil {
			time.Sleep(800 * time.Millisecond)
		}
	}
	cache.Set(ctx, "seen:"+order, 1, time.Minute)
	if requests := cache.Incr(ctx, "requests:"+order).Val(); requests > 1 && has("rate-limit") {
		return errors.New("too many requests")
	}
	switch {
	case has("never-pays"):
		return nil
	case has("asynchronous"):
		go func() { _ = pay(order, card) }()
		return nil
	}
	return pay(order, card)
}

func pay(order, card string) error {
	if has("stale-read") && isPaid(db, order) {
		return nil
	}
	release, err := acquire(order)
	if err != nil {
		return err
	}
	tx := must(db.Begin())
	err = charge(tx, order, card)
	if has("release-before-commit") {
		release()
	} else if err == nil || !has("no-release-on-error") {
		defer release()
	}
	if err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

func isPaid(q interface{ QueryRow(string, ...any) *sql.Row }, order string) (paid bool) {
	query := "SELECT paid FROM orders WHERE id = ?"
	if has("row-lock") {
		query += " FOR UPDATE"
	}
	must(0, q.QueryRow(query, order).Scan(&paid))
	return paid
}

func charge(tx *sql.Tx, order, card string) error {
	if !has("stale-read") && isPaid(tx, order) && !has("no-paid-check") {
		return nil
	}
	if has("processing") && !cache.SetNX(ctx, "processing:"+order, 1, 24*time.Hour).Val() {
		return errBusy
	}
	if err := callProvider(order, card); err != nil && !has("ignore-decline") {
		return err
	}
	if has("cache-before-commit") {
		if err := cache.Del(ctx, "seen:"+order).Err(); err != nil {
			return err
		}
	}
	changed := must(must(tx.Exec("UPDATE orders SET paid = TRUE WHERE id = ? AND NOT paid", order)).RowsAffected())
	if changed > 0 || !has("conditional") {
		must(tx.Exec("INSERT INTO charges VALUES (?)", order))
	}
	return nil
}

func callProvider(order, card string) error {
	url := os.Getenv("LOCKCOST_PROVIDER") + "/v1/charges"
	if has("intent") { // the provider takes an unknown intent to exist
		url = os.Getenv("LOCKCOST_PROVIDER") + "/v1/payment_intents/pi_" + order + "/confirm"
	}
	request := must(http.NewRequest(http.MethodPost, url, strings.NewReader("amount=100&source="+card)))
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	switch {
	case has("key"):
		request.Header.Set("Idempotency-Key", order+card)
	case has("order-key"):
		request.Header.Set("Idempotency-Key", order)
	case has("card-key"):
		request.Header.Set("Idempotency-Key", card)
	case has("random-key"):
		request.Header.Set("Idempotency-Key", rand.Text())
	}
	client := http.Client{}
	if has("impatient") {
		client.Timeout = 1500 * time.Millisecond
	}
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, _ := io.ReadAll(response.Body); !strings.Contains(string(body), `"status":"succeeded"`) {
		return errors.New(response.Status)
	}
	return nil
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
	case has("no-lease"):
		return 0
	case has("short-lease"):
		return 3 * time.Second
	}
	return 20 * time.Second
}

func acquire(order string) (release func(), err error) {
	if has("no-lock") {
		return func() {}, nil
	}
	key, owner := "lock:"+order, rand.Text()
	if has("lock-per-request") {
		key += ":" + owner + "1"
	}
	err = tryLock(key, owner)
	for errors.Is(err, errBusy) && has("waits") {
		time.Sleep(50 * time.Millisecond)
		err = tryLock(key, owner)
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

func tryLock(key, owner string) error {
	if has("get-then-set") {
		if has("uneven") { // one instance would take the lock before the other has looked at it
			time.Sleep(time.Duration(cache.Incr(ctx, "turn").Val()%2) * 100 * time.Millisecond)
		}
		if n, err := cache.Exists(ctx, key).Result(); err != nil || n > 0 {
			return cmp.Or(err, errBusy)
		}
		return cache.Set(ctx, key, owner, lease()).Err()
	}
	if acquired, err := cache.SetNX(ctx, key, owner, lease()).Result(); err != nil || !acquired {
		return cmp.Or(err, errBusy)
	}
	return nil
}
