package schedule

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
	"lockcost/env/poll"
	"lockcost/results"
)

// Recheck reads the state of each interrupted schedule again, and revises its verdict if that has changed. A service may
// resume work long after it has seemed idle.
func (r *Runner) Recheck(ctx context.Context, played []Result) error {
	var interrupted []*Result
	for i := range played {
		if run := played[i].Run; run.Log.Interrupted() && !run.Unfinished {
			interrupted = append(interrupted, &played[i])
		}
	}
	if interrupted == nil || !r.Profile.Independent {
		return nil
	}
	last := interrupted[len(interrupted)-1]
	if err := poll.Sleep(ctx, time.Until(last.Ended.Add(max(0, r.Recovery-last.Duration)))); err != nil {
		return err
	}
	if err := r.warmUpAll(ctx); err != nil || !r.referencesHold(ctx) { // if those change, so may any other state
		return err
	}
	for _, result := range interrupted {
		state, err := r.ReadState(ctx, r.B, result.Run.ID)
		if err != nil {
			return r.B.Explain(err.Error(), err)
		}
		if state != result.Run.State && revise(&r.Profile, result, state) && r.Profile.MovesMoney() {
			discardPaymentsAfter(result.Ended, played)
		}
	}
	return nil
}

// referencesHold reports whether two things of the serial runs still have the states that they had then.
func (r *Runner) referencesHold(ctx context.Context) bool {
	return !slices.ContainsFunc(r.references, func(run trace.Run) bool {
		state, err := r.ReadState(ctx, r.B, run.ID)
		return err != nil || state != run.State
	})
}

const resumedLater = "the service went on with interrupted work after lockcost had stopped waiting. " + verdict.SetRecovery

// revise changes a result whose thing has a new state, and reports whether it has.
func revise(p *verdict.Profile, result *Result, state string) bool {
	later := result.Run
	later.State = state
	later.Log = append(slices.Clip(later.Log), trace.Event{
		Kind: trace.Noted, Index: len(later.Log), At: later.Log.Last().At,
		Text: "The state is " + verdict.Show(result.Run.State) + ", but changes later",
	})
	was, is := p.Progress(result.Run), p.Progress(later)
	expired := slices.ContainsFunc(later.Log.Keys(), func(k trace.LiveKey) bool { return k.TTL > 0 })
	switch {
	case was == verdict.Harmed, was == verdict.Complete && is == verdict.Complete:
		return false
	case was == verdict.Incomplete && expired: // it may only be that a stale cache entry has expired
		return false
	case was == verdict.Complete && !p.MovesMoney(): // a late payment would be missing from the log
		result.Run, result.Verdict = later, p.Judge(later)
	default:
		result.Run, result.Verdict = later, verdict.Inconclusive(resumedLater)
	}
	return true
}

// discardPaymentsAfter makes the later failures inconclusive if they have moved money, since that may have been for an
// earlier thing.
func discardPaymentsAfter(resumed time.Time, played []Result) {
	for i, result := range played {
		payments := result.Run.Log.Where(trace.Event.MovedMoney)
		if result.Ended.After(resumed) && result.Result == results.CheckFailed && payments.Any() {
			played[i].Verdict = verdict.Inconclusive(resumedLater)
		}
	}
}
