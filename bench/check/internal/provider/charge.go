package provider

import (
	"cmp"
	"net/http"
	"strings"
)

// Every movement of money is a change of a charge, whether or not that belongs to a payment intent.

func (s *stripe) createCharge(r *Request) *Reply {
	if reply := checkAmount(r); reply != nil {
		return reply
	}
	return s.createOtherCharge(r)
}

// createOtherCharge is createCharge for the call of another provider, which may have any parameters.
func (s *stripe) createOtherCharge(r *Request) *Reply {
	charge := s.add(kindCharge, "")
	charge.set(object{"amount": max(1, r.integer("amount", 1)), "currency": strings.ToLower(r.params.Get("currency"))})
	charge.take(r, "customer", "description", "receipt_email")
	source := cmp.Or(r.params.Get("source"), r.params.Get("card"), s.defaultCard(r))
	if fault := cardFault(r, source); fault != NoFault {
		return errorReply(http.StatusPaymentRequired, s.decline(charge, fault)).as(Declined)
	}
	outcome := s.accept(charge, r.flag("capture", true))
	return s.retrieve(r, charge).as(outcome)
}

// decline makes a new charge fail, and returns the details of the error.
func (s *stripe) decline(charge object, fault Fault) object {
	code, reason, message := "card_declined", "generic_decline", "Your card was declined."
	if fault == Challenge {
		code, reason = "authentication_required", "authentication_required"
		message += " This transaction requires authentication."
	}
	charge.set(object{"status": "failed", "paid": false, "failure_code": code, "failure_message": message})
	s.emit("charge.failed", charge)
	return object{"type": "card_error", "code": code, "decline_code": reason, "message": message, "charge": charge["id"]}
}

// accept makes a new charge succeed. Unless it is captured at once, it is only a hold on the card.
func (s *stripe) accept(charge object, capture bool) Outcome {
	outcome := Authorized
	if capture {
		charge.set(object{"captured": true, "amount_captured": charge["amount"]})
		s.moved.Paid, outcome = charge.number("amount"), Charged
	} else {
		s.moved.Held = charge.number("amount")
	}
	s.emit("charge.succeeded", charge)
	return outcome
}

// capture takes a part or all of a hold, and releases the rest. It returns a reply only if the amount is wrong.
func (s *stripe) capture(charge object, amount int64) *Reply {
	if amount <= 0 || amount > charge.number("amount") {
		return invalid("amount_too_large", "The amount to capture must be positive, and at most what was authorized.")
	}
	charge.set(object{"captured": true, "amount_captured": amount})
	s.moved = Money{Paid: amount, Held: -charge.number("amount")}
	s.emit("charge.captured", charge)
	return nil
}

func (s *stripe) release(charge object) Outcome {
	charge.set(object{"refunded": true, "amount_refunded": charge["amount"]})
	s.moved.Held = -charge.number("amount")
	return Released
}

func refuse(code, message string) *Reply {
	return failure(http.StatusBadRequest, "invalid_request_error", code, message).as(WrongState)
}

func (s *stripe) captureCharge(r *Request, charge object) *Reply {
	switch id := charge.text("id"); {
	case charge["payment_intent"] != nil:
		return invalid("", "This charge belongs to a PaymentIntent. Capture that instead.")
	case charge["captured"] == true:
		return refuse("charge_already_captured", "Charge "+id+" has already been captured.")
	case charge["refunded"] == true || charge["paid"] == false:
		return refuse("charge_already_refunded", "Charge "+id+" has failed or has been refunded.")
	}
	if reply := s.capture(charge, r.integer("amount", charge.number("amount"))); reply != nil {
		return reply
	}
	return s.retrieve(r, charge).as(Captured)
}

func (s *stripe) createRefund(r *Request) *Reply {
	id := r.params.Get("charge")
	if intentID := r.params.Get("payment_intent"); intentID != "" {
		intent := s.find(kindIntent, intentID)
		if intent == nil {
			return missing(kindIntent, intentID)
		}
		if intent["status"] != succeeded {
			return refuse("", "This PaymentIntent does not have a successful charge to refund.")
		}
		id = intent.text("latest_charge")
	}
	charge := s.find(kindCharge, id)
	if charge == nil {
		return missing(kindCharge, id)
	}

	left, outcome := charge.number("amount_captured")-charge.number("amount_refunded"), Refunded
	amount := r.integer("amount", left)
	switch {
	case charge["refunded"] == true:
		return refuse("charge_already_refunded", "Charge "+id+" has already been refunded.")
	case charge["paid"] == false || charge["captured"] == false && charge["payment_intent"] != nil:
		return refuse("", "Charge "+id+" has not been captured, and cannot be refunded.")
	case charge["captured"] == false:
		amount, outcome = charge.number("amount"), s.release(charge)
	case amount <= 0 || amount > left:
		return refuse("amount_too_large", "The amount to refund must be positive, and at most what is left of the charge.")
	default:
		charge.set(object{"amount_refunded": charge.number("amount_refunded") + amount, "refunded": amount == left})
		s.moved.Paid = -amount
	}
	refund := s.add(kindRefund, "")
	refund.set(object{
		"amount": amount, "currency": charge["currency"], "charge": id, "payment_intent": charge["payment_intent"],
	})
	refund.take(r, "reason")
	s.emit("refund.created", refund)
	s.emit("charge.refunded", charge)
	s.emit("refund.updated", refund) // Stripe sends these two when the card's network has confirmed the refund
	s.emit("charge.refund.updated", refund)
	return s.retrieve(r, refund).as(outcome)
}
