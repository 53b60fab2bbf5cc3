package play

import (
	"context"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/provider"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
)

func playDecline(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	return failCard(ctx, t, s, provider.Decline)
}

func playIntentCanceled(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if err := playDecline(ctx, t, s); err != nil {
		return err
	}
	t.Service.Gateway.CancelDeclined()
	t.Record(trace.Event{Kind: trace.IntentCanceled})
	return nil
}

func otherCard(t *trial.Trial, _ int) service.Command { return t.Service.OtherCard() }

// bothCards goes back to the first card, because a service may refuse another until it knows what has become of the
// first payment. If the other card did not even get to the provider, it gets a second try before that.
func bothCards(t *trial.Trial, retry int) service.Command {
	log := t.Log()
	if retry == 0 || retry == 1 && !log.By(log.Of(trace.Sent).Last().Request).To(trace.Provider).Any() {
		return t.Service.OtherCard()
	}
	return t.Service.Commands()[0]
}

// playChallenge lets the customer walk away from 3-D Secure.
func playChallenge(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	return failCard(ctx, t, s, provider.Challenge)
}

// failCard sends a request whose card has a fault.
func failCard(ctx context.Context, t *trial.Trial, s plan.Schedule, fault provider.Fault) error {
	t.Disrupt(trial.Disruption{Provider: fault})
	t.Send(t.A, s.First)
	if err := t.AwaitIdle(ctx, 0); err != nil {
		return err
	}
	if !t.Log().With(provider.Declined, provider.Challenged).Any() {
		return trial.Unplannedf("the request ended before it got to the payment")
	}
	return nil
}

var (
	playErrorBefore = playCallFault(provider.ErrorBefore)
	playErrorAfter  = playCallFault(provider.ErrorAfter)
	playKeyInUse    = playCallFault(provider.Unfinished)
)

// playCallFault returns the function that plays a fault of one call.
func playCallFault(fault provider.Fault) func(context.Context, *trial.Trial, plan.Schedule) error {
	return func(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
		b, _, err := sendAndHold(ctx, t, s, false)
		if err != nil {
			return err
		}
		d := trial.Disruption{Instance: b.Holder(), Provider: fault, FaultyShape: s.At.Shape}
		if fault == provider.Unfinished { // the client gives up on the call, which lasts until after the first retry
			d.LostShape, d.LostReplies = s.At.Shape, 1
		}
		t.Disrupt(d)
		t.Release(b)
		return t.AwaitIdle(ctx, 0)
	}
}

func playWebhookTwice(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if !s.AfterEnd() {
		return playRace(ctx, t, s)
	}
	if err := precede(ctx, t, s); err != nil {
		return err
	}
	t.Send(t.A, s.First)
	if err := t.AwaitIdle(ctx, 0); err != nil {
		return err
	}
	t.Send(t.B, s.Second)
	return nil
}
