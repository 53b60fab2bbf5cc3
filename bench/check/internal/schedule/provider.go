package schedule

import (
	"context"
	"slices"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
)

// This file has the faults that only a payment provider can have.

// planCalls returns a schedule for each call to the provider to which applies says yes.
func (k Known) planCalls(applies func(provider.Call) bool) Plan {
	return Plan{Schedules: k.each(func(s Schedule) bool {
		return s.At.Event.Step.Server == trace.Provider && applies(s.At.Event.Reply.Call)
	})}
}

// planSimulated is planCalls for a fault that a stub does not have.
func (k Known) planSimulated(applies func(provider.Call) bool) Plan {
	p := k.planCalls(func(c provider.Call) bool { return !c.Stubbed && applies(c) })
	if p.Schedules == nil && k.planCalls(movesMoney).Schedules != nil && k.planCalls(applies).Schedules != nil {
		p.Obstacle = "your stub decides how the provider answers"
	}
	return p
}

func movesMoney(c provider.Call) bool { return c.Money != provider.Money{} }
func usesCard(c provider.Call) bool {
	return c.Outcome == provider.Charged || c.Outcome == provider.Authorized
}

// withOtherCard narrows a plan down to the first payment of the request, and needs the command for another card.
func (k Known) withOtherCard(p Plan) Plan {
	switch {
	case p.Schedules == nil || p.Schedules[0].First.Number != 0:
		return Plan{Obstacle: p.Obstacle}
	case k.Repeatable:
		return Plan{Obstacle: "a repeatable request is not retried"}
	case k.PayOtherCard == "":
		return Plan{Obstacle: "it needs --pay-other-card"}
	}
	return Plan{Schedules: p.Schedules[:1]}
}

func planDecline(k Known) Plan   { return k.withOtherCard(k.planSimulated(usesCard)) }
func planOtherCard(k Known) Plan { return k.withOtherCard(k.planCalls(usesCard)) }

func playDecline(ctx context.Context, t *trial, s Schedule) error {
	t.retryWith = func(int) service.Command { return t.OtherCard() }
	return t.failCard(ctx, s, provider.Decline)
}

// playOtherCard goes back to the first card, because a service may refuse another until it knows what has become of the
// first payment. If the other card did not even get to the provider, it gets a second try before that.
func playOtherCard(ctx context.Context, t *trial, s Schedule) error {
	t.minRetries = 3
	t.retryWith = func(n int) service.Command {
		log := t.run().Log
		if n == 0 || n == 1 && !log.By(log.Of(trace.Sent).Last().Request).To(trace.Provider).Any() {
			return t.OtherCard()
		}
		return s.First
	}
	return playReplyLost(ctx, t, s)
}

func planChallenge(k Known) Plan {
	p := k.planSimulated(usesCard)
	p.Schedules = p.Schedules[:min(1, len(p.Schedules))]
	return p
}

// playChallenge lets the customer walk away from 3-D Secure.
func playChallenge(ctx context.Context, t *trial, s Schedule) error {
	return t.failCard(ctx, s, provider.Challenge)
}

// failCard sends a request whose card has a fault.
func (t *trial) failCard(ctx context.Context, s Schedule, fault provider.Fault) error {
	t.disrupt(disruption{provider: fault})
	t.send(t.A, s.First)
	if err := t.awaitIdle(ctx, 0); err != nil {
		return err
	}
	if !t.run().Log.With(provider.Declined, provider.Challenged).Any() {
		return unplannedf("the request ended before it got to the payment")
	}
	return nil
}

func planErrorBefore(k Known) Plan {
	return k.planSimulated(func(c provider.Call) bool { return c.Changed })
}

// planErrorAfter leaves out the calls that move no money, since an object that nobody knows of does no harm.
func planErrorAfter(k Known) Plan { return Plan{Schedules: k.planSimulated(movesMoney).Schedules} }

func planKeyInUse(k Known) Plan {
	return k.planSimulated(func(c provider.Call) bool { return movesMoney(c) && c.Key != "" })
}

var (
	playErrorBefore = playCallFault(provider.ErrorBefore)
	playErrorAfter  = playCallFault(provider.ErrorAfter)
	playKeyInUse    = playCallFault(provider.Unfinished)
)

// playCallFault returns the function that plays a fault of one call.
func playCallFault(fault provider.Fault) func(context.Context, *trial, Schedule) error {
	return func(ctx context.Context, t *trial, s Schedule) error {
		b, _, err := t.sendAndHold(ctx, s, false)
		if err != nil {
			return err
		}
		d := disruption{instance: b.instance, provider: fault, faultyShape: s.At.Shape}
		if fault == provider.Unfinished { // the client gives up on the call, which lasts until after the first retry
			d.lostShape, d.lostReplies = s.At.Shape, 1
		}
		t.disrupt(d)
		t.release(b)
		return t.awaitIdle(ctx, 0)
	}
}

// planKeysExpired kills the holder just after money has moved, unless that does harm even if the retry comes at once.
func planKeysExpired(k Known) Plan {
	p := k.planSimulated(movesMoney)
	switch {
	case p.Schedules == nil:
		return p
	case k.Repeatable:
		return Plan{Obstacle: "a repeatable request is not retried"}
	case !slices.ContainsFunc(p.Schedules, func(s Schedule) bool { return !s.At.Late }):
		return Plan{Obstacle: "the caller has its answer before the payment, and does not retry"}
	}
	p.Schedules = slices.DeleteFunc(p.Schedules, func(s Schedule) bool { return !k.survives(holderKilled, s) })
	if len(p.Schedules) == 0 {
		return Plan{Obstacle: "a retry does harm even before the keys have expired"}
	}
	return p
}

func playKeysExpired(ctx context.Context, t *trial, s Schedule) error {
	t.keysExpire = true
	return playKill(ctx, t, s)
}

func planWebhookRace(k Known) Plan {
	if !k.WebhooksFollow() {
		return Plan{}
	}
	all := k.each(func(s Schedule) bool { return s.At.Event.Notifiable })
	for i := range all {
		all[i].Second = k.Webhooks(provider.All)
	}
	if all == nil {
		return Plan{Obstacle: "the request makes no step after the provider has an event"}
	}
	return Plan{Schedules: all}
}

// planWebhookTwice sends the webhooks again after they have been handled, and then while they are held at each step.
// One schedule has them in reverse order from the start, since a service may ignore an event that it has seen.
func planWebhookTwice(k Known) Plan {
	if k.Webhook != "" && k.Request == "" {
		return Plan{Obstacle: "the webhooks are the request, which repeat and race send twice"}
	}
	if !k.WebhooksFollow() {
		return Plan{}
	}
	backward := k.Webhooks(provider.Backward)
	serial := []Schedule{{First: k.Webhooks(provider.All), Second: backward}, {First: backward, Second: backward}}
	return Plan{Schedules: append(serial, k.eachWebhookStep(always)...)}
}

// eachWebhookStep is like each for the steps of the webhooks that follow the request.
func (k Known) eachWebhookStep(applies func(Schedule) bool) (all []Schedule) {
	webhooks := k.Webhooks(provider.All)
	for _, step := range k.Profile.Steps[trace.FollowUp] {
		if s := (Schedule{First: webhooks, Second: webhooks, At: step}); !step.Omitted && applies(s) {
			all = append(all, s)
		}
	}
	return all
}

func playWebhookTwice(ctx context.Context, t *trial, s Schedule) error {
	if !s.AfterEnd() {
		return playRace(ctx, t, s)
	}
	if err := t.precede(ctx, s); err != nil {
		return err
	}
	t.send(t.A, s.First)
	if err := t.awaitIdle(ctx, 0); err != nil {
		return err
	}
	t.send(t.B, s.Second)
	return nil
}
