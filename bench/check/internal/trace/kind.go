package trace

// EventKind is the kind of an Event.
type EventKind int

// The kinds of events.
const (
	Sent           EventKind = iota + 1 // a request was sent to Instance
	FollowedUp                          // Instance was sent webhooks, or runs the reconciling command
	Answered                            // the command of either has ended
	Executed                            // a step has reached its server
	Blocked                             // a step was kept from its server
	Expired                             // the lease of Key has run out in real time
	Lost                                // lockcost has deleted Key while its holder was running
	Disconnected                        // Instance has lost a connection that may have held a lock in the database
	FailedOver                          // Key is missing on the new primary
	LeaseEnded                          // lockcost has deleted Key, instead of waiting for it to expire
	LeftOver                            // the lock Key exists, although no request is running
	KeptAlive                           // and its lease is still being renewed
	LockedOut                           // a request waits for Key, which will never expire
	Killed                              // Instance was killed
	HungUp                              // the command of the first request was killed
	Held                                // a step of Request, or its reply, is held from here
	Resumed                             // to here
	Slow                                // the step is held for longer than the lease
	Promoted                            // the clients have been sent to the new primary
	Restarted                           // Instance was started again
	Burst                               // several requests run at once from here, and none is held
	KeysExpired                         // the provider has forgotten its idempotency keys
	IntentCanceled                      // the provider has canceled the payment intent whose card was declined
	Noted                               // anything else that a reader must know, in Text
)

// Traits are the properties of a kind of event.
type Traits struct {
	// Text is the event's line in a timeline, in which KEY stands for its key. Event.Text follows it.
	Text string
	// Cause is the name of the cause of a harm that follows the event, if it is a fault.
	Cause       string
	Interrupts  bool // it keeps a request from its ordinary course
	HidesResult bool // the service cannot tell a running request's caller what has become of it
	RemovesKey  bool
}

var traits = map[EventKind]Traits{
	Blocked:      {Interrupts: true},
	Expired:      {Text: "KEY expires", RemovesKey: true},
	Lost:         {Text: "KEY is lost", Cause: "lock-lost", RemovesKey: true},
	Disconnected: {Text: "loses the connection on which it has sent ", Cause: "lock-lost"},
	FailedOver:   {Text: "The new primary does not have KEY", RemovesKey: true},
	LeaseEnded:   {Text: "KEY expires before the next retry", RemovesKey: true},
	LeftOver:     {Text: "No request is running, but KEY still exists"},
	KeptAlive:    {Text: "Its lease is renewed"},
	LockedOut:    {Text: "The request keeps waiting for KEY"},
	Killed:       {Text: "is killed", Cause: "holder-killed", Interrupts: true, HidesResult: true},
	HungUp:       {Text: "The caller hangs up", Cause: "hang-up", Interrupts: true, HidesResult: true},
	Slow:         {Text: "waits for ", Cause: "slow-step", HidesResult: true},
	Promoted: {
		Text: "Clients are sent to the new primary", Cause: "lost-in-failover", Interrupts: true, HidesResult: true,
	},
	Restarted:      {Text: "is started again", Interrupts: true},
	Burst:          {Text: "Several requests start at once"},
	KeysExpired:    {Text: "A day passes, and the provider forgets its idempotency keys", Cause: "keys-expired"},
	IntentCanceled: {Text: "The provider cancels the payment intent", Cause: "intent-canceled"},
}

// Traits returns the properties of events of this kind.
func (k EventKind) Traits() Traits { return traits[k] }

// Owner says on whose behalf a step was made. verdict.Profile.Owner decides that.
type Owner int

// The owners.
const (
	Request    Owner = iota // a request, or the job that it has started
	Poller                  // a poller that has found a request's work, which only the reply shows
	Queue                   // a queue's bookkeeping, which shows that the service is busy, but not that a job has begun
	Undecided               // a Redis command has changed nothing, before the steps of a request were known
	Background              // a heartbeat, an empty poll, a renewal, the state command, or work on another thing
	LastPoll                // a query in the background after which a worker has begun; it is logged for the timeline
)
