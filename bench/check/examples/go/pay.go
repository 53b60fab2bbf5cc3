package main

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"strings"
)

const price = "amount=1999&currency=eur"

// pay has two bugs: it releases the lock before it commits, and each request makes a payment of its own.
func (s *service) pay(ctx context.Context, order, card string) error {
	return s.transaction(ctx, func(tx *sql.Tx) error {
		return s.locked(ctx, "order:"+order, func() error {
			var paid bool
			err := s.db.QueryRowContext(ctx, "SELECT paid FROM orders WHERE id = ?", order).Scan(&paid)
			if err != nil || paid {
				return err
			}
			intent, err := stripe(ctx, "/v1/payment_intents", "", price+"&confirm=true&payment_method="+card)
			if intent.Status != "succeeded" {
				return cmp.Or(err, errors.New("the payment is "+intent.Status))
			}
			return record(ctx, tx, order, intent.ID)
		})
	})
}

// payFixed commits before it releases the lock, and pays only with the order's one payment intent.
func (s *service) payFixed(ctx context.Context, order, card string) error {
	ctx = context.WithoutCancel(ctx) // the payment must be recorded even if the caller hangs up
	return s.locked(ctx, "order:"+order, func() error {
		id, err := s.intentOf(ctx, order)
		if err != nil {
			return err
		}
		// An intent can be confirmed again after a decline, with any card, but it succeeds only
		// once. If it has succeeded before, the error says so.
		intent, err := stripe(ctx, "/v1/payment_intents/"+id+"/confirm", "", "payment_method="+card)
		if intent.Status != "succeeded" {
			return cmp.Or(err, errors.New("the payment is "+intent.Status))
		}
		return s.transaction(ctx, func(tx *sql.Tx) error { return record(ctx, tx, order, id) })
	})
}

// intentOf returns the ID of the order's payment intent, and creates one if there is none.
func (s *service) intentOf(ctx context.Context, order string) (id string, err error) {
	err = s.db.QueryRowContext(ctx, "SELECT intent FROM orders WHERE id = ?", order).Scan(&id)
	if err != nil || id != "" {
		return id, err
	}
	// The key finds the intent again if a failover of the database has lost its ID. But a key also
	// repeats an error. A spare intent does no harm, because only the stored one is confirmed.
	intent, err := stripe(ctx, "/v1/payment_intents", "order-"+order, price)
	if err != nil {
		intent, err = stripe(ctx, "/v1/payment_intents", "", price)
	}
	if err != nil {
		return "", err
	}
	_, err = s.db.ExecContext(ctx, "UPDATE orders SET intent = ? WHERE id = ? AND intent = ''", intent.ID, order)
	if err != nil {
		return "", err
	}
	return s.intentOf(ctx, order) // another request may have stored its own first
}

// record inserts the charge, unless another request has.
func record(ctx context.Context, tx *sql.Tx, order, payment string) error {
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

type paymentIntent struct{ ID, Status string }

// stripe posts a form. An error about a payment intent comes with that intent.
func stripe(ctx context.Context, path, key, form string) (paymentIntent, error) {
	const base = "https://api.stripe.com"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, base+path, strings.NewReader(form))
	if err != nil {
		return paymentIntent{}, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	request.Header.Set("Authorization", "Bearer "+os.Getenv("STRIPE_API_KEY"))
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return paymentIntent{}, err
	}
	defer response.Body.Close()
	var body struct {
		paymentIntent
		Error *struct {
			Message string
			Intent  paymentIntent `json:"payment_intent"`
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&body); err != nil || body.Error == nil {
		return body.paymentIntent, err
	}
	return body.Error.Intent, errors.New(body.Error.Message)
}
