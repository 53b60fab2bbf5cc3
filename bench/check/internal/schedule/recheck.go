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

// Recheck reads states again at the end of the search, and revises the verdicts if they have changed. A service may go
// on working long after it has seemed idle.
func (r *Runner) Recheck(ctx context.Context, played []Result) error {
	if len(played) == 0 {
		return nil
	}
	var suspects []*Result
	for i := range played {
		if run := played[i].Run; (run.Log.Interrupted() || r.Recovery > 0) && !run.Unfinished && r.Profile.Independent {
			suspects = append(suspects, &played[i])
		}
	}
	if suspects != nil {
		if err := poll.Sleep(ctx, time.Until(suspects[len(suspects)-1].Ended.Add(r.Recovery))); err != nil {
			return err
		}
	}
	if err := r.warmUpAll(ctx); err != nil {
		return err
	}
	switch now := r.readReferences(ctx); {
	case now == nil || now[0] != r.references[0].State: // the things have no states of their own
		return nil
	case now[1] != r.references[1].State:
		if now[1] != now[0] {
			discardPasses(played, "the state of a serial run was "+verdict.Show(r.references[1].State)+", but has become "+
				verdict.Show(now[1])+" since. If the service was still working, raise --settle above its longest pause")
		}
		return nil
	}
	for _, result := range suspects {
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

// readReferences returns the present states of the untouched and the finished thing, or nil if they cannot be read.
func (r *Runner) readReferences(ctx context.Context) (states []string) {
	for _, run := range r.references {
		state, err := r.ReadState(ctx, r.B, run.ID)
		if err != nil {
			return nil
		}
		states = append(states, state)
	}
	return states
}

// referencesHold reports whether those two things still have the states that they had in their serial runs.
func (r *Runner) referencesHold(ctx context.Context) bool {
	return slices.Equal(r.readReferences(ctx), []string{r.references[0].State, r.references[1].State})
}

// discardPasses makes the schedules inconclusive that have not failed.
func discardPasses(played []Result, reason string) {
	for i := range played {
		if played[i].Result != results.CheckFailed {
			played[i].Verdict = verdict.Inconclusive(reason)
		}
	}
}

const resumedLater = "the service went on with interrupted work after lockcost had stopped waiting. " +
	verdict.SetRecovery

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
