package provider

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"
)

// createSubscription charges the first period at once. It does so even for a trial, so that a second subscription
// always counts as a second charge. If the card fails, the subscription stays incomplete.
func (s *stripe) createSubscription(r *Request) *Reply {
	hasItem := r.params.Has("items.0.price") || r.params.Has("items.0.price_data.unit_amount")
	if r.params.Get("customer") == "" || !hasItem {
		return invalid("parameter_missing", "The parameters customer and items are required.")
	}
	fault := cardFault(r, cmp.Or(r.params.Get("default_payment_method"), s.defaultCard(r)))
	if fault != NoFault && r.params.Get("payment_behavior") == "error_if_incomplete" {
		charge := s.add(kindCharge, "")
		charge.set(object{"amount": int64(unknownPrice), "currency": "usd"})
		return errorReply(http.StatusPaymentRequired, s.decline(charge, fault)).as(Declined)
	}
	subscription, total := s.addSubscription(r)
	subscription.take(r, "customer", "default_payment_method", "description")
	outcome := map[Fault]Outcome{Decline: Declined, Challenge: Challenged}[fault]
	invoice, intent := s.addInvoice(subscription, total)
	if fault == NoFault {
		charge := s.add(kindCharge, "")
		charge.set(object{"amount": total, "currency": "usd", "customer": subscription["customer"]})
		subscription["status"], outcome = "active", s.accept(charge, true)
		charge["payment_intent"] = intent["id"]
		intent.set(object{"status": succeeded, "amount_received": total, "latest_charge": charge["id"]})
		invoice.set(object{"status": "paid", "amount_paid": total, "amount_remaining": int64(0), "charge": charge["id"]})
	}
	s.emit("customer.subscription.created", subscription)
	return s.retrieve(r, subscription).as(outcome)
}

// addSubscription stores an incomplete subscription for the items of a call. It also returns their total price.
func (s *stripe) addSubscription(r *Request) (_ object, total int64) {
	subscription, items, now := s.add(kindSubscription, ""), []object{}, time.Now()
	for i := 0; ; i++ {
		prefix := fmt.Sprintf("items.%d.", i)
		if !r.params.Has(prefix+"price") && !r.params.Has(prefix+"price_data.unit_amount") {
			break
		}
		price, item := s.add(kindPrice, r.params.Get(prefix+"price")), s.add(kindItem, "")
		price["unit_amount"] = max(1, r.integer(prefix+"price_data.unit_amount", unknownPrice))
		item.set(object{
			"price": price, "quantity": max(1, r.integer(prefix+"quantity", 1)), "subscription": subscription["id"],
			"current_period_start": now.Unix(), "current_period_end": now.AddDate(0, 1, 0).Unix(),
		})
		items, total = append(items, item), total+item.number("quantity")*price.number("unit_amount")
	}
	subscription.set(object{
		"billing_cycle_anchor": now.Unix(), "start_date": now.Unix(),
		"items": object{"object": "list", "data": items, "has_more": false, "url": "/v1/subscription_items"},
	})
	return subscription, total
}

// addInvoice stores the open first invoice of a subscription, and its payment intent. Services read the client secret
// from the invoice or, before the API version 2025-03-31, from that intent.
func (s *stripe) addInvoice(subscription object, total int64) (invoice, intent object) {
	invoice, intent = s.add(kindInvoice, ""), s.addIntent()
	intent.set(object{"amount": total, "customer": subscription["customer"], "invoice": invoice["id"]})
	invoice.set(object{
		"status": "open", "customer": subscription["customer"], "subscription": subscription["id"],
		"amount_due": total, "amount_paid": int64(0), "amount_remaining": total, "subtotal": total, "total": total,
		"period_start": invoice["created"], "period_end": invoice["created"], "payment_intent": intent["id"],
		"confirmation_secret": object{"type": "payment_intent", "client_secret": intent["client_secret"]},
	})
	subscription["latest_invoice"] = invoice["id"]
	return invoice, intent
}

// subscriptionSelectedBy applies the filters that only a list of subscriptions has.
func (o object) subscriptionSelectedBy(r *Request) bool {
	hasPrice := slices.ContainsFunc(o["items"].(object)["data"].([]object), func(item object) bool {
		return item["price"].(object)["id"] == r.params.Get("price")
	})
	return (hasPrice || !r.params.Has("price")) && (o["status"] != canceled || r.params.Has("status"))
}

func (s *stripe) updateSubscription(r *Request, subscription object) *Reply {
	if r.params.Has("items.0.price") {
		return unmodeled(r, " with items")
	}
	subscription.take(r, "default_payment_method", "description")
	subscription["cancel_at_period_end"] = r.flag("cancel_at_period_end", subscription["cancel_at_period_end"] == true)
	s.emit("customer.subscription.updated", subscription)
	return s.retrieve(r, subscription)
}

// cancelSubscription refunds nothing, as at Stripe.
func (s *stripe) cancelSubscription(r *Request, subscription object) *Reply {
	if subscription["status"] == canceled {
		return missing(kindSubscription, subscription.text("id"))
	}
	subscription.set(object{"status": canceled, "canceled_at": time.Now().Unix(), "ended_at": time.Now().Unix()})
	s.emit("customer.subscription.deleted", subscription)
	return s.retrieve(r, subscription)
}

// createEndpoint only stores the endpoint. The webhooks go to the path that the user has given.
func (s *stripe) createEndpoint(r *Request) *Reply {
	endpoint := s.add(kindEndpoint, "")
	endpoint["url"] = cmp.Or(r.params.Get("url"), "http://localhost")
	return s.update(r, endpoint)
}
