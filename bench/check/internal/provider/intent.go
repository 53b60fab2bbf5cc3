package provider

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"
)

// The states of a payment intent. See https://docs.stripe.com/payments/paymentintents/lifecycle.
const (
	needsMethod       = "requires_payment_method"
	needsConfirmation = "requires_confirmation"
	needsAction       = "requires_action"
	needsCapture      = "requires_capture"
	succeeded         = "succeeded"
	canceled          = "canceled"
)

func (s *stripe) createIntent(r *Request) *Reply {
	if reply := cmp.Or(checkAmount(r), checkNewIntent(r)); reply != nil {
		return reply
	}
	intent := s.addIntent()
	intent["automatic_payment_methods"] = automaticMethods(r)
	s.changeIntent(r, intent)
	s.emit("payment_intent.created", intent)
	if r.flag("confirm", false) {
		return s.confirmIntent(r, intent)
	}
	return s.retrieve(r, intent)
}

func (s *stripe) addIntent() object {
	intent := s.add(kindIntent, "")
	intent["client_secret"] = newID(intent.text("id") + "_secret")
	return intent
}

// changeIntent takes the parameters that creating, updating and confirming have in common.
func (s *stripe) changeIntent(r *Request, intent object) {
	intent.take(r, "capture_method", "confirmation_method", "currency", "customer", "description", "payment_method",
		"receipt_email", "setup_future_usage", "transfer_group")
	intent.set(object{"amount": r.integer("amount", intent.number("amount"))})
	intent["currency"] = strings.ToLower(intent.text("currency"))
	if r.params.Has("payment_method_data.type") {
		intent["payment_method"] = s.add(kindMethod, "")["id"]
	}
	if intent["status"] == needsMethod && intent["payment_method"] != nil {
		intent["status"] = needsConfirmation
	}
}

func unpaid(intent object) bool {
	return slices.Contains([]string{needsMethod, needsConfirmation, needsAction}, intent.text("status"))
}

func (s *stripe) updateIntent(r *Request, intent object) *Reply {
	switch {
	case r.integer("amount", 1) <= 0:
		return invalidAmount()
	case unpaid(intent):
		s.changeIntent(r, intent)
	case r.params.Has("amount") || r.params.Has("currency") || r.params.Has("payment_method"):
		return unexpectedState(intent, "updated")
	}
	return s.update(r, intent)
}

// confirmStored confirms an intent that was created before. That call cannot change what the intent is for.
func (s *stripe) confirmStored(r *Request, intent object) *Reply {
	for _, name := range []string{"amount", "currency", "automatic_payment_methods"} {
		if r.has(name) {
			return invalid("parameter_unknown", "Received unknown parameter: "+name)
		}
	}
	automatic, _ := intent["automatic_payment_methods"].(object)
	if reply := checkConfirmation(r, automatic); reply != nil && unpaid(intent) {
		return reply
	}
	return s.confirmIntent(r, intent)
}

func (s *stripe) confirmIntent(r *Request, intent object) *Reply {
	if !unpaid(intent) {
		return unexpectedState(intent, "confirmed")
	}
	if s.changeIntent(r, intent); intent["payment_method"] == nil {
		return unexpectedState(intent, "confirmed without a payment method").as(Refused)
	}
	fault := cardFault(r, intent.text("payment_method"))
	customerIsAway := r.isSet("error_on_requires_action") || r.isSet("off_session")
	switch {
	case fault == Challenge && !customerIsAway:
		intent.set(object{"status": needsAction, "next_action": object{"type": "use_stripe_sdk", "use_stripe_sdk": object{}}})
		s.emit("payment_intent.requires_action", intent)
		return s.retrieve(r, intent).as(Challenged)
	case fault != NoFault:
		details := s.decline(s.chargeFor(intent), fault)
		intent.set(object{"status": needsMethod, "last_payment_error": details, "payment_method": nil, "next_action": nil})
		s.emit("payment_intent.payment_failed", intent)
		withIntent := object{"payment_intent": intent}
		withIntent.set(details)
		return errorReply(http.StatusPaymentRequired, withIntent).as(Declined)
	}
	return s.payIntent(r, intent)
}

// authenticate is the customer's answer to 3-D Secure.
func (s *stripe) authenticate(r *Request, intent object) *Reply {
	if intent["status"] != needsAction {
		return unexpectedState(intent, "authenticated")
	}
	return s.payIntent(r, intent)
}

// payIntent charges an intent's card, or authorizes the payment.
func (s *stripe) payIntent(r *Request, intent object) *Reply {
	intent.set(object{"next_action": nil, "last_payment_error": nil})
	outcome := s.accept(s.chargeFor(intent), intent["capture_method"] != "manual")
	if outcome == Authorized {
		intent.set(object{"status": needsCapture, "amount_capturable": intent["amount"]})
		s.emit("payment_intent.amount_capturable_updated", intent)
	} else {
		s.succeed(intent, intent.number("amount"))
	}
	return s.retrieve(r, intent).as(outcome)
}

func (s *stripe) chargeFor(intent object) object {
	charge := s.add(kindCharge, "")
	for _, name := range []string{"amount", "currency", "customer", "description", "metadata", "payment_method"} {
		charge[name] = intent[name]
	}
	charge["payment_intent"], intent["latest_charge"] = intent["id"], charge["id"]
	return charge
}

func (s *stripe) succeed(intent object, received int64) {
	intent.set(object{"status": succeeded, "amount_received": received, "amount_capturable": int64(0)})
	s.emit("payment_intent.succeeded", intent)
}

func (s *stripe) captureIntent(r *Request, intent object) *Reply {
	if intent["status"] != needsCapture {
		return unexpectedState(intent, "captured")
	}
	amount := r.integer("amount_to_capture", intent.number("amount"))
	if reply := s.capture(s.objects[intent.text("latest_charge")], amount); reply != nil {
		return reply
	}
	intent.take(r)
	s.succeed(intent, amount)
	return s.retrieve(r, intent).as(Captured)
}

func (s *stripe) cancelIntent(r *Request, intent object) *Reply {
	var outcome Outcome
	switch {
	case intent["status"] == needsCapture:
		outcome = s.release(s.objects[intent.text("latest_charge")])
	case !unpaid(intent):
		return unexpectedState(intent, canceled)
	}
	intent.take(r, "cancellation_reason")
	s.cancel(intent)
	return s.retrieve(r, intent).as(outcome)
}

func (s *stripe) cancel(intent object) {
	intent.set(object{"status": canceled, "canceled_at": time.Now().Unix(), "amount_capturable": int64(0)})
	s.emit("payment_intent.canceled", intent)
}

func unexpectedState(intent object, action string) *Reply {
	return errorReply(http.StatusBadRequest, object{
		"type": "invalid_request_error", "code": "payment_intent_unexpected_state", "payment_intent": intent,
		"message": "This PaymentIntent cannot be " + action + " because it has a status of " + intent.text("status") + ".",
	}).as(WrongState)
}
