package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
)

var (
	errDeclined = refusal("the card was declined")
	errReplayed = errors.New("the idempotency key repeats an error")
)

type paymentIntent struct {
	ID, Status string
	Received   int `json:"amount_received"`
}

// stripe makes a call about payment intents. The idempotency key may be empty.
func stripe(ctx context.Context, method, path, key, form string) (paymentIntent, error) {
	const base = "https://api.stripe.com/v1/payment_intents"
	request, err := http.NewRequestWithContext(ctx, method, base+path, strings.NewReader(form))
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
		Error struct{ Type, Message string }
	}
	switch err := json.NewDecoder(response.Body).Decode(&body); {
	case response.StatusCode == http.StatusOK:
		return body.paymentIntent, err
	case body.Error.Type == "card_error":
		return paymentIntent{}, errDeclined
	case response.Header.Get("Idempotent-Replayed") == "true":
		return paymentIntent{}, errReplayed
	}
	return paymentIntent{}, fmt.Errorf("%s: %s", response.Status, body.Error.Message)
}
