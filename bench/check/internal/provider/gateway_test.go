package provider

import (
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

// client calls a Gateway, and keeps what it has been told.
type client struct {
	*Gateway
	t         *testing.T
	fault     Fault // of the next call
	money     Money
	exchanges []exchange
}

type exchange struct {
	Method, Path string
	Status       int
	Body         json.RawMessage
}

func newClient(t *testing.T, o Options) *client {
	t.Helper()
	g, err := NewGateway(o)
	if err != nil {
		t.Fatal(err)
	}
	return &client{Gateway: g, t: t}
}

func (c *client) with(fault Fault) *client {
	c.fault = fault
	return c
}

// expect makes a call of the form "METHOD URL [KEY]", and checks its status, its outcome and a part of its body. It
// returns the ID in that body.
func (c *client) expect(call, body string, status int, outcome Outcome, part string) string {
	c.t.Helper()
	fields := append(strings.Fields(call), "")
	if strings.HasPrefix(fields[1], "/") {
		fields[1] = "https://" + stripeHost + fields[1]
	}
	raw := httptest.NewRequestWithContext(c.t.Context(), fields[0], fields[1], strings.NewReader(body))
	raw.Header.Set(keyHeader, fields[2])
	r, err := ReadRequest(raw)
	if err != nil {
		c.t.Fatal(err)
	}
	reply := c.Serve(r, c.fault)
	c.fault, c.money = NoFault, c.money.Plus(reply.Money)
	c.exchanges = append(c.exchanges, exchange{raw.Method, raw.URL.Path, reply.status, reply.body})
	if reply.status != status || reply.Outcome != outcome || !strings.Contains(string(reply.body), part) {
		c.t.Errorf("%s %s: got %d, %q, %s; want %d, %q, %s",
			call, body, reply.status, reply.Outcome, reply.body, status, outcome, part)
	}
	var o struct{ ID string }
	_ = json.Unmarshal(reply.body, &o)
	return o.ID
}

func (c *client) expectMoney(paid, held int64) {
	c.t.Helper()
	if want := (Money{paid, held}); c.money != want {
		c.t.Errorf("got %+v, want %+v", c.money, want)
	}
}

const (
	postCharge, postIntent = "POST /v1/charges", "POST /v1/payment_intents"
	price                  = "amount=100&currency=eur"
	confirmed              = price + "&payment_method=pm_card_visa&confirm=true"
)

// scenarios together call every endpoint, so that TestGateway_MatchesOpenAPI can validate their replies.
var scenarios = map[string]func(*client){
	"keys": func(c *client) {
		id := c.expect(postCharge+" k", price+"&metadata[order]=7", 200, Charged, `"metadata":{"order":"7"}`)
		c.expect(postCharge+" k", "metadata[order]=7&"+price, 200, Replayed, id)
		c.expect(postCharge+" k", `{"metadata":{"order":7},"amount":100,"currency":"eur"}`, 200, Replayed, id)
		c.expect(postCharge+" k", price, 400, Mismatch, "idempotency_error")
		c.expectMoney(100, 0)
		c.ExpireKeys()
		c.expect(postCharge+" k", price+"&metadata[order]=7", 200, Charged, "")
		c.expectMoney(200, 0)

		c.expect(postCharge+" invalid", "amount=100", 400, Refused, "parameter_missing")
		c.expect(postCharge+" invalid", price, 200, Charged, "") // a call that never began does not use up its key
	},
	"a key repeats a failure": func(c *client) {
		c.with(Decline).expect(postCharge+" d", price, 402, Declined, "card_error")
		c.expect(postCharge+" d", price, 402, ReplayedDecline, "card_error")
		c.with(ErrorBefore).expect(postCharge+" before", price, 500, "", "api_error")
		c.expect(postCharge+" before", price, 500, ReplayedError, "api_error")
		c.expectMoney(0, 0)
		c.with(ErrorAfter).expect(postCharge+" after", price, 500, Charged, "api_error")
		c.expect(postCharge+" after", price, 500, ReplayedError, "api_error")
		c.expectMoney(100, 0)
	},
	"a key in use": func(c *client) {
		id := c.with(Unfinished).expect(postCharge+" k", price, 200, Charged, "")
		c.expect(postCharge+" k", price, 409, InProgress, "idempotency_key_in_use")
		c.FinishCalls()
		c.expect(postCharge+" k", price, 200, Replayed, id)
	},
	"an intent succeeds once": func(c *client) {
		intent := "/v1/payment_intents/" + c.expect(postIntent, price, 200, "", needsMethod)
		c.expect("POST "+intent, "amount=150", 200, "", `"amount":150`)
		c.expect("POST "+intent, "amount=1.5", 400, Refused, "invalid_integer")
		c.expect("POST "+intent+"/confirm", "amount=200&payment_method=pm_1", 400, Refused, "parameter_unknown")
		c.expect("POST "+intent+"/confirm", "", 400, Refused, "without a payment method")
		c.expect("POST "+intent+"/confirm", "payment_method=pm_card_chargeDeclined", 402, Declined, "card_declined")
		c.expectMoney(0, 0)
		c.expect("POST "+intent+"/confirm", "payment_method=pm_1", 200, Charged, `"amount_received":150`)
		c.expect("POST "+intent+"/confirm", "payment_method=pm_2", 400, WrongState, `"status":"succeeded"`)
		c.expect("POST "+intent+"/cancel", "", 400, WrongState, "payment_intent_unexpected_state")
		c.expect("POST "+intent, "amount=1", 400, WrongState, "")
		c.expect("GET "+intent+"?expand[]=latest_charge", "", 200, "", `"amount_captured":150`)
		c.expect("POST /v1/payment_intents/pi_unknown/confirm", "", 404, Refused, "resource_missing")
		c.expectMoney(150, 0)
	},
	"automatic payment methods": func(c *client) {
		const automatic, card = "&automatic_payment_methods[enabled]=true", "payment_method=pm_1"
		const never = "&automatic_payment_methods[allow_redirects]=never"
		confirm := postIntent + "/" + c.expect(postIntent, price+automatic, 200, "", `"always"`) + "/confirm"
		c.expect(confirm, card, 400, Refused, "return_url")
		c.expect(confirm, card+"&off_session=false", 400, Refused, "return_url")
		c.expect(confirm, card+"&return_url=https://shop.example", 200, Charged, "")
		c.expect(confirm, card, 400, WrongState, `"status":"succeeded"`)
		c.expect(postIntent+" k", confirmed+automatic, 400, Refused, "return_url")
		c.expect(postIntent+" k", confirmed+automatic+never, 200, Charged, `"never"`)
		c.expect(postIntent, confirmed+automatic+"&off_session=recurring", 200, Charged, "")
		c.expect(postIntent, confirmed+automatic+never+"&error_on_requires_action=True", 400, Refused, "cannot be used")
		c.expect(postIntent, confirmed+"&payment_method_types[]=card&error_on_requires_action=true", 200, Charged, "")
		c.expect(postIntent, price+never, 400, Refused, "parameter_missing")
		c.expect(postIntent, price+automatic+"&payment_method_types[0]=card", 400, Refused, "leave out")
		c.expect(postIntent, price+automatic+"&confirmation_method=manual", 400, Refused, "leave out")
		c.expect(postIntent, price+"&return_url=https://shop.example", 400, Refused, "confirm=true")
		c.expect(postIntent, price+"&mandate_data[customer_acceptance][type]=offline", 400, Refused, "confirm=true")
		c.expectMoney(400, 0)
	},
	"test cards that are declined": func(c *client) {
		for _, card := range []string{
			"pm_card_radarBlock", "pm_card_chargeCustomerFail", "pm_card_visa_chargeDeclined",
			"pm_card_threeDSecureRequiredProcessingError",
		} {
			c.expect(postIntent, price+"&confirm=true&payment_method="+card, 402, Declined, "card_declined")
		}
		c.expect("POST /v1/payment_methods/pm_card_visa_chargeDeclined/attach", "customer=cus_7", 402, Refused, "card_error")
		c.expect("POST /v1/payment_methods/pm_card_chargeCustomerFail/attach", "customer=cus_7", 200, "", "cus_7")
		const failingDefault = "invoice_settings[default_payment_method]=pm_card_chargeCustomerFail"
		c.expect("POST /v1/customers/cus_7", failingDefault, 200, "", "")
		c.expect("POST /v1/subscriptions", "customer=cus_7&items[0][price]=price_1", 200, Declined, "incomplete")
		c.expect("POST /v1/customers/cus_8", "source=tok_chargeCustomerFail", 200, "", "")
		c.expect(postCharge, price+"&customer=cus_8", 402, Declined, "card_declined")
		c.expectMoney(0, 0)
	},
	"test cards for 3-D Secure": func(c *client) {
		const pay = price + "&confirm=true&payment_method="
		c.expect(postIntent, pay+"pm_card_threeDSecure2Required", 200, Challenged, needsAction)
		c.expect(postIntent, pay+"pm_card_authenticationRequired", 200, Challenged, needsAction)
		c.expectMoney(0, 0)
		c.expect(postIntent, pay+"pm_card_threeDSecureOptionalProcessingError", 200, Charged, succeeded)
		c.expect(postIntent, pay+"pm_card_amex_threeDSecureNotSupported", 200, Charged, succeeded)
		c.expectMoney(200, 0)
	},
	"the provider cancels a declined intent": func(c *client) {
		decline := func(key string) string {
			id := c.expect(postIntent+" "+key, price, 200, "", "")
			c.with(Decline).expect(postIntent+"/"+id+"/confirm", "payment_method=pm_1", 402, Declined, "")
			return id
		}
		earlier := decline("earlier")
		c.BeginThing(1)
		declined, unused := decline("k"), c.expect(postIntent, price, 200, "", "")
		c.CancelDeclined()
		c.expect(postIntent+"/"+declined+"/confirm", "payment_method=pm_2", 400, WrongState, `"status":"canceled"`)
		c.expect(postIntent+" k", price, 200, Replayed, declined)
		c.expect("GET /v1/payment_intents/"+unused, "", 200, "", needsMethod)
		c.expect("GET /v1/payment_intents/"+earlier, "", 200, "", needsMethod)
	},
	"only a capture moves money": func(c *client) {
		first := c.expect(postIntent, confirmed+"&capture_method=manual", 200, Authorized, needsCapture)
		second := c.expect(postIntent, confirmed+"&capture_method=manual", 200, Authorized, needsCapture)
		c.expectMoney(0, 200)
		c.expect(postIntent+"/"+first+"/capture", "amount_to_capture=101", 400, Refused, "amount_too_large")
		c.expect(postIntent+"/"+first+"/capture", "amount_to_capture=80", 200, Captured, `"amount_received":80`)
		c.expect(postIntent+"/"+first+"/capture", "", 400, WrongState, "")
		c.expect("POST /v1/refunds", "payment_intent="+second, 400, WrongState, "")
		c.expectMoney(80, 100)
		c.expect(postIntent+"/"+second+"/cancel", "", 200, Released, canceled)
		c.expectMoney(80, 0)

		charge := c.expect(postCharge, price+"&capture=false", 200, Authorized, `"captured":false`)
		c.expect(postCharge+"/"+charge+"/capture", "", 200, Captured, `"captured":true`)
		c.expect(postCharge+"/"+charge+"/capture", "", 400, WrongState, "charge_already_captured")
		c.expectMoney(180, 0)
	},
	"refunds": func(c *client) {
		intent := "payment_intent=" + c.expect(postIntent, confirmed, 200, Charged, "")
		refund := c.expect("POST /v1/refunds", intent+"&amount=30", 200, Refunded, `"amount":30`)
		c.expect("POST /v1/refunds", intent+"&amount=71", 400, WrongState, "amount_too_large")
		c.expect("POST /v1/refunds", intent, 200, Refunded, `"amount":70`)
		c.expect("POST /v1/refunds", intent, 400, WrongState, "charge_already_refunded")
		c.expect("GET /v1/refunds?"+intent, "", 200, "", refund)
		c.expect("GET /v1/refunds/"+refund, "", 200, "", succeeded)
		c.expectMoney(0, 0)
	},
	"3-D Secure": func(c *client) {
		id := c.with(Challenge).expect(postIntent, confirmed, 200, Challenged, needsAction)
		c.with(Challenge).expect(postIntent, confirmed+"&off_session=true", 402, Declined, "authentication_required")
		c.expectMoney(0, 0)
		c.expect("POST /browser/authenticate/"+id, "", 200, Charged, succeeded)
		c.expectMoney(100, 0)
	},
	"a search is late, and a list is not": func(c *client) {
		const query = "/search?query=metadata['order']:'7'"
		intent := c.expect(postIntent, confirmed+"&customer=cus_7&metadata[order]=7", 200, Charged, "")
		charge := c.expect(postCharge, price+"&customer=cus_8", 200, Charged, "")
		c.expect("GET /v1/payment_intents?customer=cus_7", "", 200, "", intent)
		c.expect("GET /v1/payment_intents?customer=cus_8", "", 200, "", `"data":[]`)
		c.expect("GET /v1/charges?limit=1", "", 200, "", `"has_more":true`)
		c.expect("GET /v1/charges?limit=1&starting_after="+charge, "", 200, "", intent)
		c.expect("GET /v1/payment_intents"+query, "", 200, "", `"data":[]`)
		c.UpdateSearchIndex()
		c.expect("GET /v1/payment_intents"+query, "", 200, "", intent)
		c.expect("GET /v1/charges"+query, "", 200, "", intent)
		c.expect(postCharge+"/"+charge, "description=tea", 200, "", "tea")
		c.expect("GET /v1/charges/"+charge, "", 200, "", "tea")
	},
	"customers and their cards": func(c *client) {
		id := c.expect("POST /v1/customers", "email=a@example.com", 200, "", "a@example.com")
		customer := "/v1/customers/" + id
		method := "/v1/payment_methods/" + c.expect("POST /v1/payment_methods", "type=card", 200, "", "4242")
		c.expect("POST "+method+"/attach", "customer="+id, 200, "", id)
		c.expect("POST "+method, "metadata[a]=b", 200, "", `"a":"b"`)
		c.expect("GET "+method, "", 200, "", id)
		c.expect("GET /v1/payment_methods?customer="+id, "", 200, "", "4242")
		c.expect("GET "+customer+"/payment_methods", "", 200, "", "4242")
		c.expect("POST "+method+"/detach", "", 200, "", `"customer":null`)
		c.expect("POST "+customer, "name=Ada", 200, "", "Ada")
		c.UpdateSearchIndex()
		c.expect("GET /v1/customers/search?query=name:'Ada'", "", 200, "", id)
		c.expect("DELETE "+customer, "", 200, "", `"deleted":true`)
		c.expect("GET /v1/customers", "", 200, "", `"data":[]`)
		c.expect("GET /v1/customers/cus_seeded", "", 200, "", "cus_seeded")
	},
	"subscriptions": func(c *client) {
		const post, plan = "POST /v1/subscriptions", "customer=cus_7&items[0][price]=price_1&items[0][quantity]=2"
		first, second := c.expect(post, plan, 200, Charged, `"active"`), c.expect(post, plan, 200, Charged, "")
		c.with(Decline).expect(post, plan, 200, Declined, "incomplete")
		c.with(Decline).expect(post, plan+"&payment_behavior=error_if_incomplete", 402, Declined, "card_declined")
		c.expect(post+"/"+first, "cancel_at_period_end=true", 200, "", `"cancel_at_period_end":true`)
		c.expect("DELETE /v1/subscriptions/"+second, "", 200, "", canceled)
		c.expect("GET /v1/subscriptions/"+second, "", 200, "", canceled)
		c.expect("GET /v1/subscriptions?customer=cus_7&status=active", "", 200, "", first)
		c.expect("GET /v1/subscriptions?status=active&price=price_1", "", 200, "", first)
		c.expect("GET /v1/subscriptions?price=price_2", "", 200, "", `"data":[]`)
		c.expect("GET /v1/subscriptions/"+first+"?expand[]=latest_invoice.payment_intent", "", 200, "", `"amount_received"`)
		c.expectMoney(4*unknownPrice, 0)
	},
	"what an application reads": func(c *client) {
		c.expect("POST /v1/webhook_endpoints", "url=https://shop.example/hook", 200, "", WebhookSecret)
		c.expect("GET /v1/webhook_endpoints", "", 200, "", "shop.example")
		charge := c.expect(postCharge, price, 200, Charged, `"dispute":null`)
		c.expect("POST /v1/refunds", "charge="+charge, 200, Refunded, "")
		if !slices.Contains(c.Events(All), "charge.refund.updated") {
			c.t.Errorf("got the events %q", c.Events(All))
		}
	},
	"Checkout": func(c *client) {
		const items = "mode=payment&line_items[0][quantity]=2&line_items[0][price_data][unit_amount]=50"
		paid := c.expect("POST /v1/checkout/sessions", items, 200, "", `"amount_total":100`)
		abandoned := c.expect("POST /v1/checkout/sessions", items, 200, "", "")
		c.with(Decline).expect("POST /browser/pay/"+paid, "", 402, Declined, "")
		c.expect("POST /browser/pay/"+paid, "", 200, Charged, "")
		c.expect("GET /v1/checkout/sessions/"+paid, "", 200, "", `"payment_status":"paid"`)
		c.expect("POST /v1/checkout/sessions/"+abandoned+"/expire", "", 200, "", "expired")
		c.expect("POST /browser/pay/"+abandoned, "", 400, WrongState, "")
		c.expect("GET /v1/checkout/sessions?status=complete", "", 200, "", paid)
		c.expectMoney(100, 0)
	},
}

func TestGateway(t *testing.T) {
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			c := newClient(t, Options{})
			if scenario(c); c.Problems() != nil {
				t.Errorf("got the problems %q", c.Problems())
			}
		})
	}
}

func TestGateway_NamesWhatItDoesNotSimulate(t *testing.T) {
	c := newClient(t, Options{})
	c.expect("POST /v1/invoices/in_1A/pay", "", 404, Refused, "does not simulate")
	c.expect("GET /v1/charges/search?query=amount>5", "", 404, Refused, "does not simulate")
	c.expect("GET /v1/subscriptions?test_clock=clock_1", "", 404, Refused, "does not simulate")
	want := []string{
		"lockcost does not simulate GET /v1/charges/search with anything but tests for equality",
		"lockcost does not simulate GET /v1/subscriptions with test_clock",
		"lockcost does not simulate POST /v1/invoices/*/pay",
	}
	if got := c.Problems(); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestOptions_Check(t *testing.T) {
	for flag, o := range map[string]Options{
		`--payment-path "pay"`:    {PaymentPaths: []string{"pay"}},
		`--payment-path "/pay/["`: {PaymentPaths: []string{"/pay/["}},
		"--payment-key":           {Key: "Request-Id: 1"},
		"--stub":                  {Stubs: []string{"localhost:8080"}},
		`--stub "a.example=`:      {Stubs: []string{"a.example=https://a.example"}},
		"--webhook-events":        {Events: []string{"invoice.paid"}},
	} {
		if _, err := NewGateway(o); err == nil || !strings.HasPrefix(err.Error(), flag) {
			t.Errorf("%+v: got %v, want an error about %s", o, err, flag)
		}
	}
}
