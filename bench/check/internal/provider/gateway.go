package provider

import (
	"cmp"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
)

const (
	stripeHost = "api.stripe.com"
	keyHeader  = "Idempotency-Key"
)

// Options configure a Gateway. The zero value simulates Stripe.
type Options struct {
	// Stubs lists the servers that answer in the Gateway's place. Each entry has the form HOST=URL or HOST/PATH=URL, and
	// applies to the calls that begin so. A bare URL stands in for all of Stripe.
	Stubs []string
	// PaymentPaths lists the paths of the calls that charge a customer at another provider. In a path, * stands for any
	// part of one segment. Without a stub, such a call is answered like one that creates a charge at Stripe.
	PaymentPaths []string
	// Key names the header, or else the query parameter or body field, with another provider's idempotency key. A nested
	// field is written a.b. Empty means Idempotency-Key, which Stripe's own endpoints always use.
	Key string
	// Events lists the types of the events that are sent as webhooks. Empty means all.
	Events []string
}

// Check reports the first invalid option, by the name of its flag.
func (o Options) Check() error {
	for _, pattern := range o.PaymentPaths {
		if _, err := path.Match(pattern, ""); err != nil || !strings.HasPrefix(pattern, "/") {
			return fmt.Errorf("--payment-path %q: want a path such as /v2/orders/*/capture", pattern)
		}
	}
	if strings.ContainsAny(o.Key, " :=") {
		return fmt.Errorf("--payment-key %q: want the name of a header or of a field of the body", o.Key)
	}
	for _, name := range o.Events {
		if !slices.Contains(eventTypes, name) {
			return fmt.Errorf("--webhook-events: the provider never sends %q; it sends %s",
				name, strings.Join(eventTypes, ", "))
		}
	}
	_, err := parseStubs(o.Stubs)
	return err
}

// Hosts returns the names of the hosts in whose place a Gateway with valid options answers.
func (o Options) Hosts() []string {
	hosts := []string{stripeHost}
	stubs, _ := parseStubs(o.Stubs)
	for _, s := range stubs {
		host, _, _ := strings.Cut(s.prefix, "/")
		hosts = append(hosts, host)
	}
	return hosts
}

// StubPorts returns the ports that the URLs of valid stubs name.
func (o Options) StubPorts() (ports []string) {
	stubs, _ := parseStubs(o.Stubs)
	for _, s := range stubs {
		ports = append(ports, s.url.Port())
	}
	return ports
}

// Gateway receives all calls to providers. It is safe for concurrent use.
type Gateway struct {
	options Options
	stubs   []stub

	mu       sync.Mutex
	stripe   stripe
	keys     map[string]*firstUse
	answered map[stubAnswer]bool // the stubs' answers to payments that had a key
	keySeen  bool
	problems map[string]bool
}

// firstUse is the first call with an idempotency key.
type firstUse struct {
	fingerprint string
	reply       *Reply
	inProgress  bool
}

// NewGateway returns a Gateway that has seen no call.
func NewGateway(o Options) (*Gateway, error) {
	if err := o.Check(); err != nil {
		return nil, err
	}
	stubs, _ := parseStubs(o.Stubs) // checked above
	return &Gateway{
		options: o, stubs: stubs, stripe: newStripe(),
		keys: map[string]*firstUse{}, answered: map[stubAnswer]bool{}, problems: map[string]bool{},
	}, nil
}

// Serve makes a call take effect, and returns its reply.
func (g *Gateway) Serve(r *Request, fault Fault) (reply *Reply) {
	name, i := cmp.Or(g.options.Key, keyHeader), slices.IndexFunc(g.stubs, func(s stub) bool { return s.serves(r) })
	otherKey := cmp.Or(r.Header.Get(name), r.params.Get(dotted(name)))
	r.key, r.fault = r.Header.Get(keyHeader), fault
	if i >= 0 || g.isPayment(r) {
		r.key = otherKey
	}
	if i >= 0 {
		reply = g.stubs[i].forward(r)
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if reply != nil {
		g.countStubbed(r, reply)
	} else {
		reply = g.simulate(r)
	}
	reply.Key, g.keySeen = r.key, g.keySeen || otherKey != ""
	if reply.Problem != "" {
		g.problems[reply.Problem] = true
	}
	return reply
}

func (g *Gateway) isPayment(r *Request) bool {
	return r.Writes() && slices.ContainsFunc(g.options.PaymentPaths, r.matches)
}

// simulate answers a call as Stripe does, with the first reply if its idempotency key is known.
func (g *Gateway) simulate(r *Request) *Reply {
	handle := route(r)
	if g.isPayment(r) {
		handle = (*stripe).createOtherCharge
	}
	if handle == nil || r.host() != stripeHost {
		return unmodeled(r, "")
	}
	if method := r.unsimulatedMethod(); method != "" && !g.isPayment(r) {
		return unmodeled(r, " with "+method)
	}
	usesKey := r.key != "" && r.Writes() && r.Method != http.MethodDelete
	if first := g.keys[r.key]; usesKey && first != nil {
		return first.repeat(r)
	}
	reply := &Reply{}
	if r.fault != ErrorBefore {
		reply = g.stripe.serve(handle, r)
	}
	if r.fault == ErrorBefore || r.fault == ErrorAfter {
		call := reply.Call
		reply = failure(http.StatusInternalServerError, "api_error", "", "An unknown error occurred.")
		reply.Call, reply.ServerError = call, true
	}
	if usesKey && !reply.invalid {
		g.keys[r.key] = &firstUse{r.fingerprint(), reply, r.fault == Unfinished}
	}
	return reply
}

// repeat returns the reply to another call with the same key.
func (first *firstUse) repeat(r *Request) *Reply {
	switch {
	case first.fingerprint != r.fingerprint():
		return failure(http.StatusBadRequest, "idempotency_error", "",
			"This idempotency key was first used with other parameters.").as(Mismatch)
	case first.inProgress:
		return failure(http.StatusConflict, "invalid_request_error", "idempotency_key_in_use",
			"Another request with this idempotency key is in progress. Try again later.").as(InProgress)
	}
	again := &Reply{status: first.reply.status, header: first.reply.header.Clone(), body: first.reply.body}
	again.header.Set("Idempotent-Replayed", "true")
	switch {
	case first.reply.ServerError:
		return again.as(ReplayedError)
	case first.reply.Outcome == Declined:
		return again.as(ReplayedDecline)
	}
	return again.as(Replayed)
}

// unmodeled returns the reply to a call that the simulation cannot answer. detail is added to the call's description.
func unmodeled(r *Request, detail string) *Reply {
	problem := "lockcost does not simulate " + r.Method + " " + r.endpoint() + detail
	reply := failure(http.StatusNotFound, "invalid_request_error", "", problem+".")
	reply.Problem, reply.invalid = problem, true
	return reply
}

// BeginThing announces that the next objects are created for a new thing, whose number is from 1. The events so far
// will never be sent.
func (g *Gateway) BeginThing(number int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stripe.thing, g.stripe.events = number, nil
}

// LateCalls returns the calls that have moved the money of a thing after the next thing was begun.
func (g *Gateway) LateCalls(thing int) []Call {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Clone(g.stripe.late[thing])
}

// FinishCalls ends the calls that had the fault Unfinished, so that their keys repeat their replies.
func (g *Gateway) FinishCalls() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, first := range g.keys {
		first.inProgress = false
	}
}

// ExpireKeys makes the simulated provider forget all idempotency keys, as Stripe may after 24 hours.
func (g *Gateway) ExpireKeys() {
	g.mu.Lock()
	defer g.mu.Unlock()
	clear(g.keys)
}

// CancelDeclined cancels the current thing's payment intents whose last card was declined, as Stripe does with one that
// is confirmed too often.
func (g *Gateway) CancelDeclined() {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := &g.stripe
	for _, intent := range newest(s.created, kindIntent, unpaid) {
		if intent["last_payment_error"] != nil && s.things[intent.text("id")] == s.thing {
			s.cancel(intent)
		}
	}
}

// UpdateSearchIndex lets searches find the objects that exist now. At Stripe, that takes up to a minute.
func (g *Gateway) UpdateSearchIndex() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stripe.indexed = len(g.stripe.created)
}

// KeySeen reports whether any call has had the header or the field that Options.Key names.
func (g *Gateway) KeySeen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.keySeen
}

// Problems returns the distinct values of Call.Problem so far, sorted.
func (g *Gateway) Problems() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(maps.Keys(g.problems))
}
