// Package provider is the payment provider as a user's service sees it. It simulates a part of Stripe's API, forwards
// other calls to the user's stubs, and says how much money each call has moved.
//
// The simulation follows https://docs.stripe.com/api. It has not been compared with Stripe's servers.
package provider

// Money is an amount in the smallest unit of its currency. If a stub does not say how much a payment was, that counts
// as 1.
type Money struct {
	Paid int64 // what the customer has paid, less the refunds
	Held int64 // what is authorized on the customer's card, and neither captured nor released
}

// Plus returns the sum of two amounts.
func (m Money) Plus(other Money) Money { return Money{m.Paid + other.Paid, m.Held + other.Held} }

// Call is what became of a call to the provider.
type Call struct {
	Key     string // the idempotency key; "" for none
	Intent  string // the ID of the payment intent, if the call acts on one that was created before
	Outcome Outcome
	Money   Money // what the call has moved
	Changed bool  // it has created or changed something
	Stubbed bool  // a stub has answered it, so that no Fault applies
	// EarlierThing reports that the call has moved the money of an earlier thing; see Gateway.LateCalls.
	EarlierThing bool
	// ServerError reports that the reply had status 500, whatever the outcome was.
	ServerError bool
	// Problem says why the reply is not that of a real provider, such as "the stub at … does not answer". It is "" if
	// the reply is.
	Problem string
}

// Outcome describes the result of a call. It is "" for a call that has succeeded and is not about money.
type Outcome string

// The outcomes, in the words of a timeline.
const (
	Charged    Outcome = "charges the card"
	Authorized Outcome = "puts a hold on the card"
	Captured   Outcome = "captures the payment"
	Released   Outcome = "releases the hold"
	Refunded   Outcome = "refunds the payment"

	Declined   Outcome = "declined"
	Challenged Outcome = "the card needs 3-D Secure"
	Refused    Outcome = "refused" // for any other reason, or by a stub
	WrongState Outcome = "the payment is past that step"

	Replayed        Outcome = "the key repeats the first reply"
	ReplayedDecline Outcome = "the key repeats the decline"
	ReplayedError   Outcome = "the key repeats the error 500"
	InProgress      Outcome = "the key is in use"
	Mismatch        Outcome = "the key was used with other parameters"
)

// Fault is something that goes wrong with a call at the simulated provider. A repeated key is not affected.
type Fault int

// The faults.
const (
	NoFault     Fault = iota
	Decline           // if the call uses a card, the card is declined
	Challenge         // if the call uses a card, the card needs 3-D Secure
	ErrorBefore       // the call has no effect, and its reply has status 500
	ErrorAfter        // the call takes effect, and its reply has status 500
	Unfinished        // the call takes effect, and its key stays in use until Gateway.FinishCalls
)
