package provider

import (
	"cmp"
	"encoding/json"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	chargesPath = "/v1/charges"
	intentsPath = "/v1/payment_intents"
	confirmPath = intentsPath + "/*/confirm"
)

// object is a JSON object of Stripe's API.
type object map[string]any

// stripe is as much of Stripe's API (https://docs.stripe.com/api) as a plain payment needs.
type stripe struct {
	mu      sync.Mutex
	objects map[string]object // by ID
	created []object          // the same objects, in order of creation
}

func isStripePayment(r *request) bool {
	confirms := strings.EqualFold(r.params.Get("confirm"), "true")
	return r.writes() && (r.matches(chargesPath) || r.matches(confirmPath) || r.matches(intentsPath) && confirms)
}

// pay answers a new payment. A request that is not about a payment intent, such as one to another provider's path,
// is answered with a Stripe charge.
func (s *stripe) pay(r *request, c Controller) *response {
	s.mu.Lock()
	defer s.mu.Unlock()
	var intent object
	if r.matches(intentsPath) || r.matches(confirmPath) {
		intent = s.target(r)
		if intent["status"] == "succeeded" {
			return errorResponse(http.StatusBadRequest, object{
				"type": "invalid_request_error", "code": "payment_intent_unexpected_state", "payment_intent": intent,
				"message": "This PaymentIntent cannot be confirmed, because it has already succeeded.",
			}).as(AlreadyPaid)
		}
	}
	if c.Declines() {
		return decline(intent)
	}
	charge := s.create("charge", newID("ch"), r)
	charge["status"], charge["paid"], charge["captured"] = "succeeded", true, true
	if intent == nil {
		return jsonResponse(http.StatusOK, charge).as(Charged)
	}
	charge["payment_intent"], charge["amount"], charge["currency"] = intent["id"], intent["amount"], intent["currency"]
	intent["status"], intent["latest_charge"], intent["amount_received"] = "succeeded", charge["id"], intent["amount"]
	return jsonResponse(http.StatusOK, intent).as(Charged)
}

// post answers a call that creates or updates an object, and moves no money.
func (s *stripe) post(r *request) *response {
	s.mu.Lock()
	defer s.mu.Unlock()
	return jsonResponse(http.StatusOK, s.target(r))
}

// get answers a call that reads. A search never finds anything, which imitates the lag of Stripe's search index.
func (s *stripe) get(r *request) *response {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := object{"object": "list", "data": []object{}, "has_more": false, "url": r.URL.Path}
	switch kind, id := resource(r); id {
	case "":
		list["data"] = s.list(kind, r.params.Get("customer"))
	case "search":
		list["object"] = "search_result"
	default:
		return jsonResponse(http.StatusOK, s.target(r))
	}
	return jsonResponse(http.StatusOK, list)
}

// list returns the objects of a kind, the newest first. If customer is not empty, only theirs count.
func (s *stripe) list(kind, customer string) []object {
	found := []object{}
	for _, o := range slices.Backward(s.created) {
		if o["object"] == kind && (customer == "" || o["customer"] == customer) {
			found = append(found, o)
		}
	}
	return found
}

// target returns the object that a path names, or a new one if it names only a collection. An
// unknown ID is taken to exist, since a service's test data refers to customers and cards.
func (s *stripe) target(r *request) object {
	kind, id := resource(r)
	o, known := s.objects[id]
	if !known {
		prefixes := map[string]string{"payment_intent": "pi", "payment_method": "pm", "customer": "cus"}
		o = s.create(kind, cmp.Or(id, newID(cmp.Or(prefixes[kind], kind))), r)
	}
	return o
}

// resource splits a path such as /v1/customers/cus_1/sources into "customer" and "cus_1".
func resource(r *request) (kind, id string) {
	parts := append(strings.Split(path.Clean(r.URL.Path), "/"), "", "", "")
	return cmp.Or(strings.TrimSuffix(parts[2], "s"), "object"), parts[3]
}

// create stores an object with those parameters of the request that Stripe would echo.
func (s *stripe) create(kind, id string, r *request) object {
	metadata := object{}
	o := object{"id": id, "object": kind, "created": time.Now().Unix(), "livemode": false, "metadata": metadata}
	for name := range r.params {
		value := r.params.Get(name)
		switch name {
		case "amount":
			o[name], _ = strconv.ParseInt(value, 10, 64)
		case "currency", "customer", "description", "email", "name", "payment_method":
			o[name] = value
		default:
			if field, ok := strings.CutPrefix(name, "metadata."); ok {
				metadata[field] = value
			}
		}
	}
	if kind == "payment_intent" {
		o["status"], o["client_secret"] = "requires_payment_method", newID(id+"_secret")
		if o["payment_method"] != nil {
			o["status"] = "requires_confirmation"
		}
	}
	s.objects[id], s.created = o, append(s.created, o)
	return o
}

// decline returns the answer to a declined card. A payment intent, if any, then needs another card.
func decline(intent object) *response {
	details := object{
		"type": "card_error", "code": "card_declined", "decline_code": "generic_decline",
		"message": "Your card was declined.",
	}
	if intent != nil {
		intent["status"], details["payment_intent"] = "requires_payment_method", intent
	}
	return errorResponse(http.StatusPaymentRequired, details).as(Declined)
}

// failure returns an error of the given type. The code may be empty.
func failure(status int, kind, code, message string) *response {
	details := object{"type": kind, "message": message}
	if code != "" {
		details["code"] = code
	}
	return errorResponse(status, details)
}

func errorResponse(status int, details object) *response {
	r := jsonResponse(status, object{"error": details})
	r.header.Set("Stripe-Should-Retry", strconv.FormatBool(status == http.StatusConflict))
	return r
}

func jsonResponse(status int, o object) *response {
	body, _ := json.Marshal(o) // objects hold only strings, numbers and objects
	header := http.Header{"Content-Type": {"application/json"}, "Request-Id": {newID("req")}}
	return &response{status: status, header: header, body: body}
}
