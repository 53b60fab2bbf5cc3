package provider

import (
	"encoding/json"
	"net/http"
	"strconv"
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
	_ = json.NewEncoder(w).Encode(intentReply{in.id})
}

type intentReply struct {
	ID string `json:"id"`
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
	done, status := s.chargeIntent(r.PathValue("id"), latency)
	s.answer(w, r, intentReply{r.PathValue("id")}, done, status)
}

// chargeIntent logs a payment, unless the intent has one. It returns when that is done.
func (s *service) chargeIntent(id string, latency time.Duration) (done time.Duration, status int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, in := time.Since(s.start), s.intents[id]
	switch {
	case in == nil:
		return 0, http.StatusNotFound
	case !in.paid:
		in.paid, in.done = true, now+latency
		s.log = append(s.log, payment{order: in.order, arrived: now, done: in.done})
	case now < in.done:
		return 0, http.StatusConflict
	}
	return in.done, http.StatusOK
}
