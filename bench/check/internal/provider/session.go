package provider

import (
	"cmp"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// unknownPrice is the amount of a price that a call names by its ID, since prices are set up in Stripe's dashboard.
const unknownPrice = 1000

// createSession creates a Checkout Session, which the customer pays on a page of Stripe's.
func (s *stripe) createSession(r *Request) *Reply {
	if mode := r.params.Get("mode"); mode != "payment" {
		return unmodeled(r, " with the mode '"+mode+"'")
	}
	var total int64
	for i := 0; r.params.Has(fmt.Sprintf("line_items.%d.quantity", i)); i++ {
		item := fmt.Sprintf("line_items.%d.", i)
		quantity, price := r.integer(item+"quantity", 1), r.integer(item+"price_data.unit_amount", unknownPrice)
		if quantity < 0 || price < 0 {
			return invalidAmount()
		}
		total += quantity * price
	}
	if total <= 0 {
		return invalid("parameter_missing", "The line items must have a quantity and a positive amount.")
	}
	session := s.add(kindSession, "")
	session.take(r, "cancel_url", "client_reference_id", "customer", "customer_email", "success_url")
	session.set(object{
		"amount_subtotal": total, "amount_total": total, "expires_at": time.Now().Add(24 * time.Hour).Unix(),
		"currency": strings.ToLower(cmp.Or(r.params.Get("line_items.0.price_data.currency"), "usd")),
		"url":      "https://" + stripeHost + "/browser/pay/" + session.text("id"),
	})
	s.intentOptions[session.text("id")] = object{
		"metadata":       withParameters(nil, r, "payment_intent_data.metadata."),
		"capture_method": cmp.Or(r.params.Get("payment_intent_data.capture_method"), "automatic"),
	}
	return s.retrieve(r, session)
}

// paySession is the customer's payment. If the card fails, the session stays open for another.
func (s *stripe) paySession(r *Request, session object) *Reply {
	if session["status"] != "open" {
		return refuse("", "This Checkout Session is "+session.text("status")+".")
	}
	intent := s.objects[session.text("payment_intent")]
	if intent == nil {
		intent = s.addIntent()
		intent.set(s.intentOptions[session.text("id")])
		intent.set(object{
			"amount": session["amount_total"], "currency": session["currency"], "customer": session["customer"],
		})
		session["payment_intent"] = intent["id"]
	}
	intent["payment_method"] = s.add(kindMethod, "")["id"]
	r.params.Set("error_on_requires_action", "true")
	paid := s.confirmIntent(r, intent)
	if paid.status != http.StatusOK {
		return paid
	}
	session.set(object{"status": "complete", "url": nil, "customer_details": object{"email": session["customer_email"]}})
	if paid.Outcome == Charged {
		session["payment_status"] = "paid"
	}
	s.emit("checkout.session.completed", session)
	return s.retrieve(r, session).as(paid.Outcome)
}

func (s *stripe) expireSession(r *Request, session object) *Reply {
	if session["status"] != "open" {
		return refuse("", "Only an open Checkout Session can be expired.")
	}
	session.set(object{"status": "expired", "url": nil})
	s.emit("checkout.session.expired", session)
	return s.retrieve(r, session)
}
