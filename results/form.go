package results

import "strings"

// A Form says what the code of a path does. Two names of the same code, such as insert-first and
// idempotent:key=marker, have the same Form.
type Form struct {
	// Lock is SetNX, the name of another lock or of a control, or "" if the path relies on the ledger alone.
	Lock        string
	Wait        Wait
	Guard       string // the name of the ledger's check, or "" if there is none
	ProviderKey bool   // the payment, or its intent, has an idempotency key
	Intent      bool   // the job creates and stores a payment intent, and confirms that
	OrderIntent bool   // the job confirms a payment intent that was stored with the order
	Pool        string // the value of the option pool, or "" if the path has the service's connections
	Options     string // the remaining options, each after a colon
}

// SetNX is the Lock of the paths that send SET NX to a replicated Redis.
const SetNX = "setnx"

// The guards by which the remedies differ.
const (
	GuardConditional = "conditional"
	GuardUnique      = "unique"
	GuardMarker      = "marker"
	GuardClaim       = "claim"
	GuardToken       = "token"
	GuardVersion     = "version"
)

// Wait says how lockcost's own client sends WAIT or WAITAOF.
type Wait int

// The ways to send WAIT.
const (
	NoWait         Wait = iota // also for a lock library, which decides that itself
	WaitAfterReply             // once the reply to the write has arrived
	WaitInPipeline             // together with the write
)

// namedForms has the paths that are more than a lock of that name. A record stores only names and options, so a test
// in package cost checks this table against the catalog of paths.
var namedForms = map[string]Form{
	"setnx-then-wait": {Lock: SetNX, Wait: WaitAfterReply},
	"setnx-wait":      {Lock: SetNX, Wait: WaitInPipeline},
	"waitaof":         {Lock: "waitaof", Wait: WaitInPipeline},
	"fencing":         {Lock: SetNX, Guard: GuardToken},
	"insert-first":    {Lock: SetNX, Guard: GuardMarker},
	"idempotent":      {Lock: SetNX, Guard: GuardUnique},
	"conditional":     {Lock: SetNX, Guard: GuardConditional},
	"intent":          {Lock: SetNX, Guard: GuardConditional, ProviderKey: true, Intent: true},
	"order-intent":    {Lock: SetNX, Guard: GuardConditional, ProviderKey: true, OrderIntent: true},
	"combined":        {Lock: SetNX, Wait: WaitInPipeline, Guard: "token+unique"},
	"optimistic":      {Guard: GuardVersion},
	"row-lock":        {Guard: "row-lock"},
}

// FormOf returns the Form of the path with a name as PathName returns it. shared says whether the path was measured
// with --pool shared, where WAIT follows the reply unless an option says otherwise.
func FormOf(name string, shared bool) Form {
	parts := strings.Split(name, ":")
	f, named := namedForms[parts[0]]
	if !named {
		f.Lock = parts[0]
	}
	var roundTrips string
	for _, option := range parts[1:] {
		switch key, value, _ := strings.Cut(option, "="); {
		case option == "guard=none", option == "key=charge":
		case key == "guard", option == "key=marker":
			f.Guard = value
		case key == "provider-key":
			f.ProviderKey, f.Intent, f.OrderIntent = value != "no", value == "intent", value == "order-intent"
		case key == "pool":
			f.Pool = value
		case key == "round-trips":
			roundTrips = value
		default:
			f.Options += ":" + option
		}
	}
	if f.Wait == WaitInPipeline && (roundTrips == "2" || roundTrips == "" && (shared || f.Pool == "shared")) {
		f.Wait = WaitAfterReply
	}
	return f
}

// LockAlone returns f without what the path does under its lock, and without its remaining options.
func (f Form) LockAlone() Form { return Form{Lock: f.Lock, Wait: f.Wait, Pool: f.Pool} }

// ProviderCalls returns how often a job calls the payment provider.
func (f Form) ProviderCalls() int {
	if f.Intent {
		return 2
	}
	return 1
}

// CallsPerOrder is ProviderCalls together with the call that is made when the order is created.
func (f Form) CallsPerOrder() int {
	if f.OrderIntent {
		return 2
	}
	return f.ProviderCalls()
}
