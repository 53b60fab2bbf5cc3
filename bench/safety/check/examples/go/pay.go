package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
)

// pay has two bugs: it releases the lock before it commits, and its idempotency key is random.
func (s *service) pay(ctx context.Context, order, card string) error {
	return s.transaction(ctx, func(tx *sql.Tx) error {
		return s.locked(ctx, "order:"+order, func() error {
			payment, err := s.charge(ctx, order, card, rand.Text())
			if payment == "" {
				return err
			}
			return record(ctx, tx, order, payment)
		})
	})
}

// payFixed commits before it releases the lock, and derives the key from the order.
func (s *service) payFixed(ctx context.Context, order, card string) error {
	ctx = context.WithoutCancel(ctx) // the payment must be recorded even if the caller hangs up
	return s.locked(ctx, "order:"+order, func() error {
		payment, err := s.charge(ctx, order, card, "order-"+order)
		if payment == "" {
			return err
		}
		return s.transaction(ctx, func(tx *sql.Tx) error { return record(ctx, tx, order, payment) })
	})
}

// charge returns the ID of the order's payment, or "" if it has failed or is recorded already.
func (s *service) charge(ctx context.Context, order, card, key string) (string, error) {
	var paid bool
	err := s.db.QueryRowContext(ctx, "SELECT paid FROM orders WHERE id = ?", order).Scan(&paid)
	if err != nil || paid {
		return "", err
	}
	// The same key yields the same payment intent. An intent can be confirmed again after a
	// decline, with any card, but it succeeds only once.
	intent, err := s.stripe(ctx, "/v1/payment_intents", key, "amount=1999&currency=eur")
	if err != nil {
		return "", err
	}
	intent, err = s.stripe(ctx, "/v1/payment_intents/"+intent.ID+"/confirm", "", "payment_method="+card)
	if intent.Status != "succeeded" { // if it has succeeded before, there is an error too
		return "", cmp.Or(err, errors.New("the payment is "+intent.Status))
	}
	return intent.ID, nil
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
func (s *service) stripe(ctx context.Context, path, key, form string) (paymentIntent, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.provider+path, strings.NewReader(form))
	if err != nil {
		return paymentIntent{}, err
	}
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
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
