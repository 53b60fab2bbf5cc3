package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// pay has two bugs: it releases the lock before it commits, and each request makes a payment of its own.
func (s *service) pay(ctx context.Context, id, card string) error {
	return s.transaction(ctx, func(tx *sql.Tx) error {
		return s.locked(ctx, "order:"+id, func() error {
			o, err := s.readOrder(ctx, id)
			if err != nil || o.paid {
				return err
			}
			intent, err := stripe(ctx, "POST", "", "", o.form()+"&confirm=true&payment_method="+card)
			if intent.Status != "succeeded" {
				return cmp.Or[error](err, refusal("the payment is "+intent.Status))
			}
			return record(ctx, tx, id, intent)
		})
	})
}

// payFixed commits before it releases the lock, and charges once even if that lock is lost.
func (s *service) payFixed(ctx context.Context, id, card string) error {
	ctx = context.WithoutCancel(ctx) // the payment must be recorded even if the caller hangs up
	return s.locked(ctx, "order:"+id, func() error {
		for {
			o, err := s.readOrder(ctx, id)
			if err != nil || o.paid {
				return err
			}
			if o.intent != "" {
				switch intent, err := confirm(ctx, o, card); {
				case err != nil:
					return err
				case intent.Status == "succeeded":
					return s.transaction(ctx, func(tx *sql.Tx) error { return record(ctx, tx, id, intent) })
				case intent.Status != "canceled": // in any other status, it may still succeed
					return refusal("the payment is " + intent.Status)
				}
			}
			if err := s.replaceIntent(ctx, o); err != nil {
				return err
			}
		}
	})
}

// confirm confirms the stored intent, which takes one card after another but succeeds only once. If the order's total
// has changed, it cancels that intent instead.
func confirm(ctx context.Context, o order, card string) (paymentIntent, error) {
	action, form := "/confirm", "payment_method="+card
	if o.intentCents != o.cents {
		action, form = "/cancel", ""
	}
	intent, err := stripe(ctx, "POST", "/"+o.intent+action, "", form)
	if err == nil || errors.Is(err, errDeclined) {
		return intent, err
	}
	intent, getErr := stripe(ctx, "GET", "/"+o.intent, "", "") // this attempt or an earlier one may have paid all the same
	if intent.Status == "requires_payment_method" {            // none has, and only the error says why
		return intent, err
	}
	return intent, getErr
}

// replaceIntent gives a new intent to an order that has none, or a canceled one, unless another request is first.
func (s *service) replaceIntent(ctx context.Context, o order) error {
	for n := 0; ; n++ {
		// A retry derives the same keys, and so finds the intent after a timeout or a failover of the database.
		// In production, use a UUID as the order's ID: a failover can issue a serial number again.
		key := fmt.Sprintf("order-%s-%d-%s-%d", o.id, o.cents, cmp.Or(o.intent, "none"), n)
		intent, err := stripe(ctx, "POST", "", key, o.form())
		if err == nil {
			const update = "UPDATE orders SET intent = ?, intent_cents = ? WHERE id = ? AND intent = ?"
			_, err = s.db.ExecContext(ctx, update, intent.ID, o.cents, o.id, o.intent)
		}
		if !errors.Is(err, errReplayed) {
			return err
		}
	}
}

// record inserts the charge, unless another request has. It fails if the payment is not the order's total.
func record(ctx context.Context, tx *sql.Tx, id string, intent paymentIntent) error {
	const update = "UPDATE orders SET paid = TRUE WHERE id = ? AND NOT paid AND cents = ?"
	result, err := tx.ExecContext(ctx, update, id, intent.Received)
	if err != nil {
		return err
	}
	if changed, _ := result.RowsAffected(); changed == 1 { // MySQL's driver always knows
		_, err = tx.ExecContext(ctx, "INSERT INTO charges VALUES (?, ?)", id, intent.ID)
		return err
	}
	var paid bool
	if err := tx.QueryRowContext(ctx, "SELECT paid FROM orders WHERE id = ?", id).Scan(&paid); err != nil || paid {
		return err
	}
	return refusal("the total has changed since the payment")
}

type order struct {
	id, intent         string
	cents, intentCents int
	paid               bool
}

func (s *service) readOrder(ctx context.Context, id string) (o order, err error) {
	const query = "SELECT id, cents, paid, intent, intent_cents FROM orders WHERE id = ?"
	err = s.db.QueryRowContext(ctx, query, id).Scan(&o.id, &o.cents, &o.paid, &o.intent, &o.intentCents)
	return o, err
}

// form returns the parameters of an intent for the order. Without redirects, its confirmation needs no return_url.
func (o order) form() string {
	return fmt.Sprintf("amount=%d&currency=eur&metadata[order]=%s", o.cents, o.id) +
		"&automatic_payment_methods[enabled]=true&automatic_payment_methods[allow_redirects]=never"
}
