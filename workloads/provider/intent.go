package provider

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// intent is the right to one payment of an order, as a PaymentIntent is at Stripe. Unlike a key, it never expires.
type intent struct {
	id      string
	order   int64
	created time.Duration
	paid    bool
	done    time.Duration // when its payment is complete
}

func (s *service) createIntent(w http.ResponseWriter, r *http.Request) {
	order, err := strconv.ParseInt(r.FormValue("order"), 10, 64)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	in := s.intentFor(order, r.Header.Get(keyHeader))
	if in.order != order {
		http.Error(w, "the key belongs to another order", http.StatusUnprocessableEntity)
		return
	}
	_ = json.NewEncoder(w).Encode(intentReply{ID: in.id})
}

// intentReply is the body of a reply about an intent. That to its creation has no status, because a repeat gets the
// first reply, whatever has happened to the intent since.
type intentReply struct {
	ID     string `json:"id"`
	Status string `json:"status,omitempty"`
}

// The statuses of an intent.
const (
	unconfirmed = "requires_confirmation"
	processing  = "processing"
	succeeded   = "succeeded"
)

func (in *intent) status(now time.Duration) string {
	switch {
	case !in.paid:
		return unconfirmed
	case now < in.done:
		return processing
	}
	return succeeded
}

func (s *service) getIntent(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.findIntent(r.PathValue("id"))
	if in == nil {
		http.NotFound(w, r)
		return
	}
	_ = json.NewEncoder(w).Encode(intentReply{in.id, in.status(time.Since(s.start))})
}

// OrderIntentPrefix and the ID of an order name the intent that was created together with that order.
const OrderIntentPrefix = "pi_order_"

// findIntent returns the intent with an ID, or nil. That of an order has always existed, but takes no memory until it
// is used. The caller must hold s.mu.
func (s *service) findIntent(id string) *intent {
	if number, ofOrder := strings.CutPrefix(id, OrderIntentPrefix); ofOrder && s.intents[id] == nil {
		if order, err := strconv.ParseInt(number, 10, 64); err == nil {
			s.intents[id] = &intent{id: id, order: order}
		}
	}
	return s.intents[id]
}

// intentFor returns a new intent, unless its key is known.
func (s *service) intentFor(order int64, key string) *intent {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Since(s.start)
	if in := s.intentKeys[key]; in != nil && now-in.created < s.keyTTL {
		return in
	}
	in := &intent{id: "pi_" + strconv.Itoa(len(s.intents)), order: order, created: now}
	s.intents[in.id] = in
	if key != "" {
		s.intentKeys[key] = in
	}
	return in
}

func (s *service) confirm(w http.ResponseWriter, r *http.Request) {
	latency, err := time.ParseDuration(r.FormValue("latency"))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	reply, done, code := s.chargeIntent(r.PathValue("id"), latency)
	if code == http.StatusBadRequest {
		w.WriteHeader(code)
		_ = json.NewEncoder(w).Encode(reply)
		return
	}
	s.answer(w, r, reply, done, code)
}

// chargeIntent logs a payment, and returns when that is done. Like Stripe, it refuses an intent that already has one
// with 400, and only the status in the reply says whether the customer has paid.
func (s *service) chargeIntent(id string, latency time.Duration) (_ intentReply, done time.Duration, code int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, in := time.Since(s.start), s.findIntent(id)
	switch {
	case in == nil:
		return intentReply{}, 0, http.StatusNotFound
	case in.paid:
		return intentReply{id, in.status(now)}, 0, http.StatusBadRequest
	}
	in.paid, in.done = true, now+latency
	s.log = append(s.log, payment{order: in.order, arrived: now, done: in.done})
	return intentReply{id, succeeded}, in.done, http.StatusOK
}
