package main

import (
	"context"
	"database/sql"
)

// credit handles the webhook which says that a top-up was paid. It releases the lock before it commits, and nothing but
// the lock prevents a second credit.
func (s *service) credit(ctx context.Context, topup string) error {
	return s.transaction(ctx, func(tx *sql.Tx) error {
		return s.locked(ctx, "topup:"+topup, func() error {
			var done bool
			err := tx.QueryRowContext(ctx, "SELECT done FROM topups WHERE id = ?", topup).Scan(&done)
			if err != nil || done {
				return err
			}
			if _, err := tx.ExecContext(ctx, "UPDATE topups SET done = TRUE WHERE id = ?", topup); err != nil {
				return err
			}
			return addToBalance(ctx, tx, topup)
		})
	})
}

// creditFixed commits before it releases the lock. Since a lock can be lost, it also lets the database decide which
// request is the first.
func (s *service) creditFixed(ctx context.Context, topup string) error {
	return s.locked(ctx, "topup:"+topup, func() error {
		return s.transaction(ctx, func(tx *sql.Tx) error {
			result, err := tx.ExecContext(ctx, "UPDATE topups SET done = TRUE WHERE id = ? AND NOT done", topup)
			if err != nil {
				return err
			}
			if changed, err := result.RowsAffected(); err != nil || changed == 0 {
				return err
			}
			return addToBalance(ctx, tx, topup)
		})
	})
}

func addToBalance(ctx context.Context, tx *sql.Tx, topup string) error {
	const update = "UPDATE wallets SET balance = balance + 100 WHERE id = (SELECT wallet FROM topups WHERE id = ?)"
	_, err := tx.ExecContext(ctx, update, topup)
	return err
}
