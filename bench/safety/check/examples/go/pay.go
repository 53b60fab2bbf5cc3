package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// pay has two bugs: it releases the lock before it commits, and its idempotency key is random.
func (s *service) pay(ctx context.Context, order, card string) error {
	return s.transaction(ctx, func(tx *sql.Tx) error {
		return s.locked(ctx, order, func() error { return s.charge(ctx, tx, order, card, rand.Text()) })
	})
}

// payFixed commits before it releases the lock, and repeats the key for as long as the card is the same.
func (s *service) payFixed(ctx context.Context, order, card string) error {
	return s.locked(ctx, order, func() error {
		return s.transaction(ctx, func(tx *sql.Tx) error { return s.charge(ctx, tx, order, card, order+"-"+card) })
	})
}

var release = redis.NewScript(`return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1])`)

func (s *service) locked(ctx context.Context, order string, f func() error) error {
	key, owner := "order:"+order, rand.Text()
	acquired, err := s.redis.SetNX(ctx, key, owner, 10*time.Second).Result()
	if err != nil {
		return err
	}
	if !acquired {
		return errors.New("the order is being paid")
	}
	defer release.Run(context.WithoutCancel(ctx), s.redis, []string{key}, owner)
	return f()
}

func (s *service) transaction(ctx context.Context, f func(*sql.Tx) error) error {
	tx, err := s.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	if err := f(tx); err != nil {
		return errors.Join(err, tx.Rollback())
	}
	return tx.Commit()
}

// charge pays an order unless it is paid, and records the payment unless another request has.
func (s *service) charge(ctx context.Context, tx *sql.Tx, order, card, key string) error {
	var paid bool
	if err := tx.QueryRowContext(ctx, "SELECT paid FROM orders WHERE id = ?", order).Scan(&paid); err != nil || paid {
		return err
	}
	payment, err := s.callProvider(ctx, card, key)
	if err != nil {
		return err
	}
	result, err := tx.ExecContext(ctx, "UPDATE orders SET paid = TRUE WHERE id = ? AND NOT paid", order)
	if err != nil {
		return err
	}
	if changed, err := result.RowsAffected(); err != nil || changed == 0 {
		return err
	}
	_, err = tx.ExecContext(ctx, "INSERT INTO charges VALUES (?, ?)", order, payment)
	return err
}

func (s *service) callProvider(ctx context.Context, card, key string) (payment string, err error) {
	form := url.Values{"amount": {"1999"}, "currency": {"eur"}, "source": {card}}.Encode()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.provider+"/v1/charges", strings.NewReader(form))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Idempotency-Key", key)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return "", fmt.Errorf("the provider answered %s", response.Status)
	}
	var charge struct{ ID string }
	err = json.NewDecoder(response.Body).Decode(&charge)
	return charge.ID, err
}
