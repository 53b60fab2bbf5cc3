package provider

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestGateway_OtherProviderWithoutStub(t *testing.T) {
	c := newClient(t, Options{PaymentPaths: []string{"/orders/*/capture"}, Key: "payment.ref"})
	id := c.expect("POST /orders/1/capture x", `{"payment":{"ref":"k"}}`, 200, Charged, succeeded)
	c.expect("POST /orders/1/capture y", "payment[ref]=k", 200, Replayed, id)
	c.expect("POST /orders/2/capture", "payment[ref]=k", 400, Mismatch, "")
	c.expectMoney(1, 0)
	c.expect(postCharge+" x", price, 200, Charged, "")
	c.expect(postCharge+" x", price, 200, Replayed, "")
}

func TestGateway_Stub(t *testing.T) {
	// The stub answers with the status, the amount and the text in the body of the call.
	stub := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var status int
		var text, amount string
		_, _ = fmt.Fscan(r.Body, &status, &text, &amount)
		w.Header().Set(amountHeader, amount)
		w.WriteHeader(status)
		_, _ = io.WriteString(w, r.URL.Path+" "+text)
	}))
	defer stub.Close()
	c := newClient(t, Options{PaymentPaths: []string{"/pay"}, Stubs: []string{"pay.example=" + stub.URL + "/base"}})
	const pay = "POST https://pay.example/pay k"
	c.with(Decline).expect(pay, "201 first", 201, Charged, "/base/pay first")
	c.expect(pay, "201 first", 201, Replayed, "first")
	c.expect(pay, "400 repeated", 400, Refused, "repeated")
	c.expect(pay, "201 second", 201, Charged, "second")
	c.expect(pay, "201 first", 201, Replayed, "first")
	c.expect("POST https://pay.example/token", "200 token", 200, "", "token")
	c.expectMoney(2, 0)
	c.expect("POST https://pay.example/undo", "200 done -2", 200, Refunded, "done")
	c.expect(postCharge+" k", price, 200, Charged, succeeded) // Stripe is still simulated, with keys of its own
	c.expectMoney(100, 0)

	stub.Close()
	c.expect(pay, "201 third", 502, Refused, "does not answer")
	if len(c.Problems()) != 1 || c.DialStubs(t.Context()) == nil {
		t.Errorf("got the problems %q, want that the stub does not answer", c.Problems())
	}
}
