package provider

import (
	"cmp"
	"net/http"
	"strings"
)

// defaultVersion is the version of Stripe's API that webhooks state until a call has named another.
const defaultVersion = "2026-08-26.dahlia"

// stripe is the state of one Stripe account.
type stripe struct {
	objects map[string]object // by ID
	created []object          // the same objects, in order of creation
	indexed int               // how many of those a search can find
	events  []*event          // since the last Gateway.BeginThing
	version string            // of the API; Stripe's libraries refuse a webhook with another
	moved   Money             // by the current call
	// intentOptions holds, by the ID of each Checkout Session, the fields for its payment intent.
	intentOptions map[string]object

	// Money belongs to the thing for which its object was created. What exists before the first thing is shared.
	thing   int            // the latest
	subject int            // the thing that the current call is about
	things  map[string]int // by the ID of each object
	late    map[int][]Call // by thing, the calls that have moved its money after the next thing was created
}

func newStripe() stripe {
	return stripe{
		objects: map[string]object{}, version: defaultVersion, intentOptions: map[string]object{},
		things: map[string]int{}, late: map[int][]Call{},
	}
}

// handler answers a call to one endpoint.
type handler func(*stripe, *Request) *Reply

// routes lists the endpoints that are simulated. The first that matches applies.
var routes = []struct {
	method, path string
	handle       handler
}{
	{"POST", "/v1/payment_intents", (*stripe).createIntent},
	{"GET", "/v1/payment_intents", list(kindIntent)},
	{"GET", "/v1/payment_intents/search", search(kindIntent)},
	{"GET", "/v1/payment_intents/*", on(kindIntent, (*stripe).retrieve)},
	{"POST", "/v1/payment_intents/*", on(kindIntent, (*stripe).updateIntent)},
	{"POST", "/v1/payment_intents/*/confirm", on(kindIntent, (*stripe).confirmStored)},
	{"POST", "/v1/payment_intents/*/capture", on(kindIntent, (*stripe).captureIntent)},
	{"POST", "/v1/payment_intents/*/cancel", on(kindIntent, (*stripe).cancelIntent)},

	{"POST", "/v1/charges", (*stripe).createCharge},
	{"GET", "/v1/charges", list(kindCharge)},
	{"GET", "/v1/charges/search", search(kindCharge)},
	{"GET", "/v1/charges/*", on(kindCharge, (*stripe).retrieve)},
	{"POST", "/v1/charges/*", on(kindCharge, (*stripe).update)},
	{"POST", "/v1/charges/*/capture", on(kindCharge, (*stripe).captureCharge)},

	{"POST", "/v1/refunds", (*stripe).createRefund},
	{"GET", "/v1/refunds", list(kindRefund)},
	{"GET", "/v1/refunds/*", on(kindRefund, (*stripe).retrieve)},

	{"POST", "/v1/customers", create(kindCustomer)},
	{"GET", "/v1/customers", list(kindCustomer)},
	{"GET", "/v1/customers/search", search(kindCustomer)},
	{"GET", "/v1/customers/*", on(kindCustomer, (*stripe).retrieve)},
	{"POST", "/v1/customers/*", on(kindCustomer, (*stripe).update)},
	{"DELETE", "/v1/customers/*", on(kindCustomer, (*stripe).deleteCustomer)},
	{"GET", "/v1/customers/*/payment_methods", on(kindCustomer, (*stripe).listMethodsOf)},

	{"POST", "/v1/payment_methods", create(kindMethod)},
	{"GET", "/v1/payment_methods", list(kindMethod)},
	{"GET", "/v1/payment_methods/*", on(kindMethod, (*stripe).retrieve)},
	{"POST", "/v1/payment_methods/*", on(kindMethod, (*stripe).update)},
	{"POST", "/v1/payment_methods/*/attach", on(kindMethod, (*stripe).attachMethod)},
	{"POST", "/v1/payment_methods/*/detach", on(kindMethod, (*stripe).detachMethod)},

	{"POST", "/v1/checkout/sessions", (*stripe).createSession},
	{"GET", "/v1/checkout/sessions", list(kindSession)},
	{"GET", "/v1/checkout/sessions/*", on(kindSession, (*stripe).retrieve)},
	{"POST", "/v1/checkout/sessions/*/expire", on(kindSession, (*stripe).expireSession)},

	{"POST", "/v1/subscriptions", (*stripe).createSubscription},
	{"GET", "/v1/subscriptions", list(kindSubscription)},
	{"GET", "/v1/subscriptions/*", on(kindSubscription, (*stripe).retrieve)},
	{"POST", "/v1/subscriptions/*", on(kindSubscription, (*stripe).updateSubscription)},
	{"DELETE", "/v1/subscriptions/*", on(kindSubscription, (*stripe).cancelSubscription)},

	{"POST", "/v1/webhook_endpoints", (*stripe).createEndpoint},
	{"GET", "/v1/webhook_endpoints", list(kindEndpoint)},

	// These stand for what a customer does on Stripe's own pages.
	{"POST", "/browser/pay/*", on(kindSession, (*stripe).paySession)},
	{"POST", "/browser/authenticate/*", on(kindIntent, (*stripe).authenticate)},
}

// route returns nil for an endpoint that is not simulated.
func route(r *Request) handler {
	for _, route := range routes {
		if r.Method == route.method && r.matches(route.path) {
			return route.handle
		}
	}
	return nil
}

func (s *stripe) serve(handle handler, r *Request) *Reply {
	s.version, s.moved, s.subject = cmp.Or(r.Header.Get("Stripe-Version"), s.version), Money{}, s.thing
	reply := handle(s, r)
	reply.Money, reply.Changed = s.moved, r.Writes() && reply.status == http.StatusOK
	if s.subject != s.thing && s.moved != (Money{}) {
		s.late[s.subject] = append(s.late[s.subject], reply.Call)
		reply.Call = Call{EarlierThing: true}
	}
	return reply
}

// on returns a handler for an endpoint whose path has the ID of an object.
func on(k *kind, handle func(*stripe, *Request, object) *Reply) handler {
	return func(s *stripe, r *Request) *Reply {
		segments := strings.Split(strings.Trim(strings.Replace(r.URL.Path, "/checkout/", "/", 1), "/"), "/")
		id := segments[min(2, len(segments)-1)]
		o := s.find(k, id)
		if o == nil {
			return missing(k, id)
		}
		reply := handle(s, r, o)
		if k == kindIntent {
			reply.Intent = id
		}
		return reply
	}
}

func missing(k *kind, id string) *Reply {
	reply := invalid("resource_missing", "No such "+k.name+": '"+id+"'")
	reply.status = http.StatusNotFound
	return reply
}

// retrieve returns an object, with the fields expanded that the call names.
func (s *stripe) retrieve(r *Request, o object) *Reply {
	for name, paths := range r.params {
		if field, _, _ := strings.Cut(name, "."); field == "expand" {
			for _, path := range paths {
				o = s.expand(o, path)
			}
		}
	}
	return jsonReply(http.StatusOK, o)
}

func create(k *kind) handler {
	return func(s *stripe, r *Request) *Reply { return s.update(r, s.add(k, "")) }
}

func (s *stripe) update(r *Request, o object) *Reply {
	o.take(r, "description", "email", "name", "phone", "receipt_email")
	if o["object"] == kindCustomer.name && r.params.Get("source") != "" {
		o["default_source"] = r.params.Get("source")
	}
	if r.params.Has("invoice_settings.default_payment_method") {
		o["invoice_settings"] = withParameters(o["invoice_settings"], r, "invoice_settings.")
	}
	return s.retrieve(r, o)
}

func (s *stripe) deleteCustomer(r *Request, customer object) *Reply {
	id := customer["id"]
	clear(customer)
	customer.set(object{"id": id, "object": kindCustomer.name, "deleted": true})
	return s.retrieve(r, customer)
}

func (s *stripe) listMethodsOf(r *Request, customer object) *Reply {
	r.params.Set("customer", customer.text("id"))
	return list(kindMethod)(s, r)
}

func (s *stripe) attachMethod(r *Request, method object) *Reply {
	if unattachableCard.MatchString(method.text("id")) {
		return failure(http.StatusPaymentRequired, "card_error", "card_declined", "Your card was declined.")
	}
	method.take(r, "customer")
	return s.retrieve(r, method)
}

func (s *stripe) detachMethod(r *Request, method object) *Reply {
	method["customer"] = nil
	return s.retrieve(r, method)
}
