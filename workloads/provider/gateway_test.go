package provider

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockcost/env/envtest"
)

// instance is a Controller with a server of its own.
type instance struct {
	t        *testing.T
	url      string
	declines atomic.Bool
	calls    chan Call
	reply    func(context.Context) bool // nil delivers at once
}

func newGateway(t *testing.T, o GatewayOptions) *Gateway {
	t.Helper()
	g, err := NewGateway(o)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

func newInstance(t *testing.T, g *Gateway, reply func(context.Context) bool) *instance {
	i := &instance{t: t, calls: make(chan Call, 16), reply: reply}
	server := httptest.NewServer(g.Handler(i))
	t.Cleanup(server.Close)
	i.url = server.URL
	return i
}

func (i *instance) Declines() bool { return i.declines.Swap(false) }

func (i *instance) Reply(ctx context.Context, c Call) bool {
	i.calls <- c
	return i.reply == nil || i.reply(ctx)
}

func (i *instance) send(ctx context.Context, call, key, body string) (*http.Response, string, error) {
	method, path, _ := strings.Cut(call, " ")
	r, err := http.NewRequestWithContext(ctx, method, i.url+path, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	r.Header.Set(keyHeader, key)
	r.Close = true
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		return nil, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response, string(text), err
}

// expect makes a call, and checks its status, its outcome ("" if it is no payment) and a part
// of its body. It returns the ID in the body.
func (i *instance) expect(call, key, body string, status int, outcome Outcome, part string) string {
	i.t.Helper()
	response, text, err := i.send(i.t.Context(), call, key, body)
	if err != nil {
		i.t.Fatal(err)
	}
	var got Call
	if len(i.calls) > 0 {
		got = <-i.calls
	}
	if response.StatusCode != status || got.Outcome != outcome || !strings.Contains(text, part) {
		i.t.Errorf("%s %s: got %d, %q, %s; want %d, %q, %s",
			call, body, response.StatusCode, got.Outcome, text, status, outcome, part)
	}
	replayed, retry := response.Header.Get("Idempotent-Replayed"), response.Header.Get("Stripe-Should-Retry")
	if outcome != "" && (replayed == "true") != (outcome == Replayed || outcome == ReplayedDecline) ||
		(retry == "true") != (outcome == InProgress) {
		i.t.Errorf("%s, %s: got the headers %v", call, outcome, response.Header)
	}
	var o struct{ ID string }
	_ = json.Unmarshal([]byte(text), &o)
	return o.ID
}

const postCharge, postIntent = "POST " + chargesPath, "POST " + intentsPath

func TestGateway_Keys(t *testing.T) {
	g := newGateway(t, GatewayOptions{})
	a, b := newInstance(t, g, nil), newInstance(t, g, nil)
	id := a.expect(postCharge, "k", "amount=5&metadata[order]=7", 200, Charged, `"metadata":{"order":"7"}`)
	b.expect(postCharge, "k", "metadata[order]=7&amount=5", 200, Replayed, id)
	b.expect(postCharge, "k", `{"metadata":{"order":7},"amount":5}`, 200, Replayed, id)
	b.expect(postCharge, "k", "amount=6&metadata[order]=7", 400, Mismatch, "idempotency_error")
	b.expect("GET /v1/charges/"+id, "", "", 200, "", `"amount":5`)
	for range 2 {
		a.expect(postCharge, "", "amount=5", 200, Charged, `"paid":true`)
	}
	a.declines.Store(true)
	a.expect(postCharge, "d", "source=bad", 402, Declined, "card_error")
	b.expect(postCharge, "d", "source=bad", 402, ReplayedDecline, "card_error")
	b.expect(postCharge, "d", "source=good", 400, Mismatch, "idempotency_error")
}

func TestGateway_PaymentIntents(t *testing.T) {
	g := newGateway(t, GatewayOptions{})
	a := newInstance(t, g, nil)
	a.expect(postIntent, "", "amount=5&confirm=True", 200, Charged, `"status":"succeeded"`)

	id := a.expect(postIntent, "k", "amount=5&payment_method=pm", 200, "", "requires_confirmation")
	a.expect(postIntent, "k", "amount=5&payment_method=pm", 200, "", id)
	get, confirm := "GET "+intentsPath+"/"+id, postIntent+"/"+id+"/confirm"
	a.declines.Store(true)
	a.expect(confirm, "1", "", 402, Declined, id)
	a.expect(get, "", "", 200, "", "requires_payment_method")
	a.expect(confirm, "2", "payment_method=other", 200, Charged, `"amount_received":5`)
	a.expect(confirm, "3", "", 400, AlreadyPaid, "payment_intent_unexpected_state")
	a.expect(get, "", "", 200, "", `"status":"succeeded"`)

	a.expect("POST /v1/customers", "", "email=a", 200, "", `"object":"customer"`)
	a.expect("GET /v1/customers", "", "", 200, "", `"email":"a"`)
	a.expect("GET /v1/customers?customer=other", "", "", 200, "", `"data":[]`)
	want := []string{"GET /v1/customers", get, "POST /v1/customers", postIntent}
	if got := g.Ignored(); !slices.Equal(got, want) {
		t.Errorf("Ignored() = %q, want %q", got, want)
	}
}

func TestGateway_HeldReply(t *testing.T) {
	g := newGateway(t, GatewayOptions{})
	a := newInstance(t, g, func(ctx context.Context) bool { <-ctx.Done(); return true })
	b := newInstance(t, g, nil)
	ctx, disconnect := context.WithCancel(t.Context())
	defer disconnect()
	go func() { _, _, _ = a.send(ctx, postCharge, "k", "amount=5") }()
	if got, want := <-a.calls, (Call{Key: "k", Outcome: Charged}); got != want {
		t.Errorf("got %v, want %v", got, want)
	}
	for range 2 { // the end of a repeat does not end the first call
		b.expect(postCharge, "k", "amount=5", 409, InProgress, "idempotency_key_in_use")
	}
	disconnect()
	envtest.Eventually(t, "the payment is replayed", func() error {
		if _, _, err := b.send(t.Context(), postCharge, "k", "amount=5"); err != nil {
			return err
		}
		if c := <-b.calls; c.Outcome != Replayed {
			return fmt.Errorf("got %v", c)
		}
		return nil
	})
}

func TestGateway_LostReply(t *testing.T) {
	g := newGateway(t, GatewayOptions{})
	a := newInstance(t, g, func(context.Context) bool { return false })
	if _, text, err := a.send(t.Context(), postCharge, "k", ""); err == nil {
		t.Errorf("got the reply %s", text)
	}
	newInstance(t, g, nil).expect(postCharge, "k", "", 200, Replayed, "succeeded")
}

func TestGateway_OtherProvider(t *testing.T) {
	a := newInstance(t, newGateway(t, GatewayOptions{PaymentPath: "/orders/*/capture", Key: "payment.ref"}), nil)
	id := a.expect("POST /orders/1/capture", "x", `{"payment":{"ref":"k"}}`, 200, Charged, "succeeded")
	a.expect("POST /orders/1/capture", "y", "payment[ref]=k", 200, Replayed, id)
	a.expect("POST /orders/2/capture", "", "payment[ref]=k", 400, Mismatch, "")
	a.expect("GET /orders/1/capture", "", "", 200, "", "")
	a.expect("GET /", "", "", 200, "", "")
	a.expect(postCharge, "", "", 200, "", "")
}

func TestGateway_Stub(t *testing.T) {
	var n atomic.Int64
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status := http.StatusCreated
		if string(body) == "bad" {
			status = http.StatusUnprocessableEntity
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, "%d %s %s", n.Add(1), r.URL.Path, body)
	}))
	defer stub.Close()
	g := newGateway(t, GatewayOptions{PaymentPath: "/pay", Stub: stub.URL + "/base"})
	a := newInstance(t, g, nil)
	a.expect("POST /pay", "k", "good", 201, Charged, "1 /base/pay good")
	a.expect("POST /pay", "k", "good", 201, Replayed, "1 /base/pay good")
	a.expect("POST /pay", "l", "bad", 422, Declined, "2 /base/pay bad")
	a.declines.Store(true)
	a.expect("POST /pay", "m", "good", 402, Declined, "card_declined")
	a.expect("POST /token", "k", "any", 201, "", "3 /base/token any")
	stub.Close()
	for range 2 { // the key is not left in progress
		a.expect("POST /pay", "n", "good", 502, "", "The stub did not answer")
	}
	if got, want := g.Ignored(), []string{"POST /pay (the stub did not answer)", "POST /token"}; !slices.Equal(got, want) {
		t.Errorf("Ignored() = %q, want %q", got, want)
	}
}

func TestGatewayOptions_Check(t *testing.T) {
	for o, flag := range map[GatewayOptions]string{
		{PaymentPath: "pay"}:     "--payment-path",
		{PaymentPath: "/pay/["}:  "--payment-path",
		{Key: "Request-Id: 1"}:   "--payment-key",
		{Stub: "localhost:8080"}: "--stub",
	} {
		if _, err := NewGateway(o); err == nil || !strings.HasPrefix(err.Error(), flag) {
			t.Errorf("%+v: got %v, want an error about %s", o, err, flag)
		}
	}
}
