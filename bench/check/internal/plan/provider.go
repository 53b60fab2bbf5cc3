package plan

import (
	"slices"
	"strings"

	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/trace"
)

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

// Decline declines the first payment.
func Decline(k Known) Plan { return k.withOtherCard(k.planSimulated(usesCard)) }

// IntentCanceled declines the first payment and cancels its intent, unless the decline alone does harm.
func IntentCanceled(k Known) Plan {
	p := Decline(k)
	switch {
	case p.Schedules == nil:
		return p
	case !strings.HasPrefix(p.Schedules[0].At.Event.Step.Key, "/v1/payment_intents"):
		return Plan{Obstacle: "the request confirms no payment intent"}
	case !k.survives(FaultDecline, p.Schedules[0]):
		return Plan{Obstacle: "a decline does harm even if its intent is not canceled"}
	}
	return p
}

// OtherCard loses the reply to the first payment.
func OtherCard(k Known) Plan { return k.withOtherCard(k.planCalls(usesCard)) }

// Challenge asks for 3-D Secure at the first payment.
func Challenge(k Known) Plan {
	p := k.planSimulated(usesCard)
	p.Schedules = p.Schedules[:min(1, len(p.Schedules))]
	return p
}

// ErrorBefore fails each call that changes something.
func ErrorBefore(k Known) Plan {
	return k.planSimulated(func(c provider.Call) bool { return c.Changed })
}

// ErrorAfter leaves out the calls that move no money, since an object that nobody knows of does no harm.
func ErrorAfter(k Known) Plan { return Plan{Schedules: k.planSimulated(movesMoney).Schedules} }

// KeyInUse delays each call that moves money and has an idempotency key.
func KeyInUse(k Known) Plan {
	return k.planSimulated(func(c provider.Call) bool { return movesMoney(c) && c.Key != "" })
}

// KeysExpired kills the holder just after money has moved, unless that does harm even if the retry comes at once.
func KeysExpired(k Known) Plan {
	p := k.planSimulated(movesMoney)
	switch {
	case p.Schedules == nil:
		return p
	case k.Repeatable:
		return Plan{Obstacle: "a repeatable request is not retried"}
	case !slices.ContainsFunc(p.Schedules, func(s Schedule) bool { return !s.At.Late }):
		return Plan{Obstacle: "the caller has its answer before the payment, and does not retry"}
	}
	p.Schedules = slices.DeleteFunc(p.Schedules, func(s Schedule) bool { return !k.survives(FaultHolderKilled, s) })
	if len(p.Schedules) == 0 {
		return Plan{Obstacle: "a retry does harm even before the keys have expired"}
	}
	return p
}

// WebhookRace delivers the webhooks at each step at which the provider has any.
func WebhookRace(k Known) Plan {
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

// WebhookTwice sends the webhooks again after they have been handled, and then while they are held at each step.
// One schedule has them in reverse order from the start, since a service may ignore an event that it has seen.
func WebhookTwice(k Known) Plan {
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
