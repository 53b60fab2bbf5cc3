package provider

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httputil"
	"net/url"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// stubTimeout limits the wait for the stub's answer to a payment (see GatewayOptions.Stub). That wait continues
// after the client has given up.
const stubTimeout = 30 * time.Second

// Outcome is what became of a payment call.
type Outcome string

// The outcomes. Only Charged moves money.
const (
	Charged         Outcome = "charged"
	Declined        Outcome = "declined"         // by the Controller, or by the user's stub
	Replayed        Outcome = "replayed"         // the key is that of an earlier payment
	ReplayedDecline Outcome = "replayed-decline" // the key is that of a declined payment
	InProgress      Outcome = "in-progress"      // the first call with this key has no reply yet
	Mismatch        Outcome = "mismatch"         // the key was used with other parameters
	AlreadyPaid     Outcome = "already-paid"     // the payment intent has succeeded before
)

// Call is a request to move money. The zero Call stands for any other request.
type Call struct {
	Key     string // the idempotency key; "" for none
	Intent  string // the ID of the payment intent, if the call confirms one that was created before
	Outcome Outcome
}

// Controller observes and steers the calls of one service instance. Its methods are
// called concurrently.
type Controller interface {
	// Declines is asked once for each new payment, and reports whether the card is declined.
	Declines() bool
	// Reply is called for every call after its outcome is decided, and before the response is written. It may
	// block. If the call is the first payment with its key, the key is in progress until Reply returns. The context
	// ends when the client disconnects. If Reply returns false, the connection is closed without a response.
	Reply(ctx context.Context, c Call) (deliver bool)
}

// GatewayOptions configure NewGateway. The zero value imitates Stripe.
type GatewayOptions struct {
	// PaymentPath is the path of the call that moves money, in which * stands for any part of
	// one segment. Empty means Stripe's charges and confirmed payment intents.
	PaymentPath string
	// Key names the header, or else the query parameter or body field, with the idempotency
	// key. A nested field is written a.b. Empty means Idempotency-Key.
	Key string
	// Stub is the URL of a server that answers in the Gateway's place. Repeated and declined
	// payments do not reach it.
	Stub string
}

// Check reports the first invalid option, by the name of its flag.
func (o GatewayOptions) Check() error {
	if _, err := path.Match(o.PaymentPath, ""); err != nil || o.PaymentPath != "" && o.PaymentPath[0] != '/' {
		return fmt.Errorf("--payment-path %q: want a path such as /v2/orders/*/capture", o.PaymentPath)
	}
	if strings.ContainsAny(o.Key, " :=") {
		return fmt.Errorf("--payment-key %q: want the name of a header or of a field of the body", o.Key)
	}
	u, err := url.Parse(o.Stub)
	if o.Stub != "" && (err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https") {
		return fmt.Errorf("--stub %q: want a URL such as http://localhost:8080", o.Stub)
	}
	return nil
}

// Gateway is the provider as a user's service sees it. It is safe for concurrent use.
type Gateway struct {
	options GatewayOptions
	stub    *url.URL // nil without a stub
	stripe  stripe

	mu      sync.Mutex
	keys    map[string]*firstUse
	ignored map[string]bool
}

// firstUse is the first call with an idempotency key.
type firstUse struct {
	fingerprint string
	response    *response // nil while the call is in progress
}

// NewGateway returns a Gateway that has seen no payment.
func NewGateway(o GatewayOptions) (*Gateway, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	g := &Gateway{options: o, keys: map[string]*firstUse{}, ignored: map[string]bool{}}
	g.stripe.objects = map[string]object{}
	if o.Stub != "" {
		g.stub, _ = url.Parse(o.Stub) // checked above
	}
	return g, nil
}

// StubFailed is the suffix of an entry in Ignored for a payment that could not be forwarded to the stub.
const StubFailed = " (the stub did not answer)"

// Ignored returns the distinct "METHOD /path" of the requests that were not taken for
// payments, sorted. Payments that the stub did not answer are among them.
func (g *Gateway) Ignored() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(maps.Keys(g.ignored))
}

func (g *Gateway) ignore(r *request, remark string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.ignored[r.Method+" "+r.URL.Path+remark] = true
}

// Handler returns the handler for one service instance. All handlers share keys and payments.
func (g *Gateway) Handler(c Controller) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, raw *http.Request) {
		r, err := readRequest(raw)
		if err != nil {
			failure(http.StatusBadRequest, "invalid_request_error", "", err.Error()).send(w)
			return
		}
		if g.isPayment(r) {
			g.pay(r, c).send(w)
			return
		}
		g.ignore(r, "")
		answer := g.other(r)
		if !c.Reply(r.Context(), Call{}) {
			panic(http.ErrAbortHandler)
		}
		answer.send(w)
	})
}

func (g *Gateway) isPayment(r *request) bool {
	if g.options.PaymentPath == "" {
		return isStripePayment(r)
	}
	return r.writes() && r.matches(g.options.PaymentPath)
}

// pay answers a payment call. It aborts the handler if the Controller decides to drop the reply.
func (g *Gateway) pay(r *request, c Controller) *response {
	key := g.key(r)
	answer := g.claim(key, r)
	first := answer == nil
	if first {
		var err error
		if answer, err = g.charge(r, c); err != nil {
			g.finish(key, nil)
			g.ignore(r, StubFailed)
			return stubFailure(err)
		}
	}
	call := Call{Key: key, Outcome: answer.outcome}
	if r.matches(confirmPath) {
		_, call.Intent = resource(r)
	}
	deliver := c.Reply(r.Context(), call)
	if first {
		g.finish(key, answer)
	}
	if !deliver {
		panic(http.ErrAbortHandler)
	}
	return answer
}

// charge decides a new payment.
func (g *Gateway) charge(r *request, c Controller) (*response, error) {
	if g.stub == nil {
		return g.stripe.pay(r, c), nil
	}
	if c.Declines() {
		return decline(nil), nil
	}
	// A payment stands even if its client gives up.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), stubTimeout)
	defer cancel()
	answer, err := g.forward(ctx, r)
	answer.outcome = Declined
	if answer.status/100 == 2 {
		answer.outcome = Charged
	}
	return answer, err
}

// other answers a call that moves no money.
func (g *Gateway) other(r *request) *response {
	if g.stub != nil {
		answer, err := g.forward(r.Context(), r)
		if err != nil {
			return stubFailure(err)
		}
		return answer
	}
	if !r.writes() {
		return g.stripe.get(r)
	}
	// Idempotency keys apply to these calls too, because a service may create one payment intent for
	// each order and then confirm it.
	key := g.key(r)
	answer := g.claim(key, r)
	if answer == nil {
		answer = g.stripe.post(r)
		g.finish(key, answer)
	}
	return answer
}

func (g *Gateway) key(r *request) string {
	name := cmp.Or(g.options.Key, keyHeader)
	return cmp.Or(r.Header.Get(name), r.params.Get(dotted(name)))
}

// claim returns the answer for an idempotency key that has been used before. Otherwise it returns nil, and the key
// counts as in progress until finish is called.
func (g *Gateway) claim(key string, r *request) *response {
	if key == "" {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	first, known := g.keys[key]
	switch {
	case !known:
		g.keys[key] = &firstUse{fingerprint: r.fingerprint()}
		return nil
	case first.fingerprint != r.fingerprint():
		return failure(http.StatusBadRequest, "idempotency_error", "",
			"This idempotency key was first used with other parameters.").as(Mismatch)
	case first.response == nil:
		return failure(http.StatusConflict, "idempotency_error", "idempotency_key_in_use",
			"Another request with this idempotency key is in progress. Try again later.").as(InProgress)
	}
	return first.response.replay()
}

// finish stores the answer to a key's first call. Without an answer, the key is free again.
func (g *Gateway) finish(key string, answer *response) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if answer == nil {
		delete(g.keys, key)
	} else if key != "" {
		g.keys[key].response = answer
	}
}

// forward returns the stub's answer.
func (g *Gateway) forward(ctx context.Context, r *request) (answer *response, err error) {
	proxy := httputil.ReverseProxy{
		Rewrite: func(p *httputil.ProxyRequest) {
			p.SetURL(g.stub)
			p.Out.Close = true // on a reused connection, the transport may repeat a request that has a key
		},
		ErrorHandler: func(_ http.ResponseWriter, _ *http.Request, cause error) { err = cause },
		// Read the whole body here. If it broke off later, the proxy would abort the handler and leave the key in
		// progress.
		ModifyResponse: func(from *http.Response) error {
			defer from.Body.Close()
			body, err := io.ReadAll(from.Body)
			from.Body = io.NopCloser(bytes.NewReader(body))
			return err
		},
	}
	out := r.WithContext(ctx)
	out.Body = io.NopCloser(bytes.NewReader(r.body))
	answer = &response{header: http.Header{}}
	proxy.ServeHTTP(answer, out)
	return answer, err
}

func stubFailure(err error) *response {
	return failure(http.StatusBadGateway, "api_error", "", "The stub did not answer: "+err.Error())
}

// newID returns an ID in Stripe's style. It is random, because a ledger may outlive the Gateway.
func newID(prefix string) string { return prefix + "_" + rand.Text() }
