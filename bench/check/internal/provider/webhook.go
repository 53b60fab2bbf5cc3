package provider

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"
)

// WebhookSecret is the secret with which webhooks are signed.
const WebhookSecret = "whsec_lockcost"

var eventTypes = []string{
	"charge.captured", "charge.failed", "charge.refund.updated", "charge.refunded", "charge.succeeded",
	"checkout.session.completed", "checkout.session.expired",
	"customer.subscription.created", "customer.subscription.deleted", "customer.subscription.updated",
	"payment_intent.amount_capturable_updated", "payment_intent.canceled", "payment_intent.created",
	"payment_intent.payment_failed", "payment_intent.requires_action", "payment_intent.succeeded",
	"refund.created", "refund.updated",
}

// event is something that has happened to an object, and that a webhook reports.
type event struct {
	object
	acknowledged bool
}

func (s *stripe) emit(name string, o object) {
	s.events = append(s.events, &event{object: object{
		"id": newID("evt"), "object": "event", "type": name, "created": time.Now().Unix(), "livemode": false,
		"data":             object{"object": maps.Clone(o)}, // the objects within it are replaced, and never changed
		"pending_webhooks": 1, "request": object{"id": nil, "idempotency_key": nil},
	}})
}

// Delivery says which events Deliver sends.
type Delivery int

// The deliveries. Stripe may send an event more than once, and in any order.
const (
	All      Delivery = iota
	Pending           // those that the service has not acknowledged
	Backward          // all, the newest first
)

// Events returns the types of the events that a delivery would send now.
func (g *Gateway) Events(d Delivery) (types []string) {
	for _, e := range g.selectEvents(d) {
		types = append(types, e.text("type"))
	}
	return types
}

func (g *Gateway) selectEvents(d Delivery) []*event {
	g.mu.Lock()
	defer g.mu.Unlock()
	events := slices.DeleteFunc(slices.Clone(g.stripe.events), func(e *event) bool {
		return d == Pending && e.acknowledged ||
			len(g.options.Events) > 0 && !slices.Contains(g.options.Events, e.text("type"))
	})
	if d == Backward {
		slices.Reverse(events)
	}
	return events
}

// Deliver posts events to a URL, one after the other. It includes those that the service causes meanwhile. It returns
// an error about the first event that the service has not acknowledged with a status of 2xx.
func (g *Gateway) Deliver(ctx context.Context, url string, d Delivery) (err error) {
	const maxRounds = 10 // a service could cause another event with each one
	var sent []*event
	for range maxRounds {
		for _, e := range g.selectEvents(d) {
			if slices.Contains(sent, e) {
				continue
			}
			sent = append(sent, e)
			if failed := g.post(ctx, url, e); failed != nil && err == nil {
				err = fmt.Errorf("%s: %w", e.text("type"), failed)
			}
		}
	}
	return err
}

// post signs an event as https://docs.stripe.com/webhooks#verify-manually describes, and sends it.
func (g *Gateway) post(ctx context.Context, url string, e *event) error {
	g.mu.Lock()
	payload := object{"api_version": g.stripe.version}
	payload.set(e.object)
	g.mu.Unlock()
	// Stripe indents its events too, so a service that verifies a copy that it has encoded again fails here as there.
	body, _ := json.MarshalIndent(payload, "", "  ")
	now, mac := time.Now().Unix(), hmac.New(sha256.New, []byte(WebhookSecret))
	fmt.Fprintf(mac, "%d.%s", now, body)

	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json; charset=utf-8")
	request.Header.Set("Stripe-Signature", fmt.Sprintf("t=%d,v1=%x", now, mac.Sum(nil)))
	request.Close = true
	response, err := http.DefaultTransport.RoundTrip(request) // like Stripe, it follows no redirect
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, _ := io.ReadAll(io.LimitReader(response.Body, 200)); response.StatusCode/100 != 2 {
		return fmt.Errorf("%s %s", response.Status, strings.Join(strings.Fields(string(text)), " "))
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	e.acknowledged = true
	return nil
}
