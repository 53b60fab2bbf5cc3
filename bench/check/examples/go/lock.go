package main

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"time"

	"github.com/redis/go-redis/v9"
)

var release = redis.NewScript(`return redis.call("GET", KEYS[1]) == ARGV[1] and redis.call("DEL", KEYS[1])`)

func (s *service) locked(ctx context.Context, key string, f func() error) error {
	owner := rand.Text()
	acquired, err := s.redis.SetNX(ctx, key, owner, 5*time.Second).Result()
	if err != nil {
		return err
	}
	if !acquired {
		return refusal("another request has the lock")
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
