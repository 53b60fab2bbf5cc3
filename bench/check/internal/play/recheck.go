package play

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/trial"
	"lockcost/bench/check/internal/verdict"
	"lockcost/bench/check/report"
	"lockcost/env/poll"
)

// Recheck reads states again at the end of the search, and revises the verdicts if they have changed. A service may go
// on working long after it has seemed idle.
func Recheck(ctx context.Context, r *trial.Runner, played []plan.Result) error {
	if len(played) == 0 {
		return nil
	}
	var suspects []*plan.Result
	for i := range played {
		run := played[i].Run
		mayChange := run.Log.Interrupted() || r.Service.Recovery > 0 || r.Service.Gateway.LateCalls(run.Thing) != nil
		if mayChange && !run.Unfinished && played[i].First.Text != "" {
			suspects = append(suspects, &played[i])
		}
	}
	if suspects != nil && r.Profile.Independent {
		if err := poll.Sleep(ctx, time.Until(suspects[len(suspects)-1].Ended.Add(r.Service.Recovery))); err != nil {
			return err
		}
	}
	if err := r.WarmUpAll(ctx); err != nil {
		return err
	}
	now, references := r.ReadReferences(ctx), r.Profile.References
	readable := now != nil && now[0] == references[0].State // otherwise the things have no states of their own
	if readable && now[1] != references[1].State && now[1] != now[0] {
		discardPasses(played, "the state of a serial run was "+verdict.Show(references[1].State)+", but has become "+
			verdict.Show(now[1])+" since. "+raiseSettle)
		return nil
	}
	if r.Profile.Progress(withLateCalls(r, references[1])) != r.Profile.Progress(references[1]) {
		discardPasses(played, "a serial run has moved money after lockcost had stopped waiting. "+raiseSettle)
		return nil
	}
	for _, result := range suspects {
		later := withLateCalls(r, result.Run)
		paidLate := len(later.Log) > len(result.Run.Log)
		if r.Profile.Independent && readable && now[1] == references[1].State {
			var err error
			if later.State, err = r.Service.ReadState(ctx, r.B, later.ID); err != nil {
				return r.B.Explain(err.Error(), err)
			}
		}
		if revise(&r.Profile, result, later) && r.Profile.MovesMoney() && !paidLate {
			discardPaymentsAfter(result.Ended, played)
		}
	}
	return nil
}

const raiseSettle = "If the service was still working, raise --settle above its longest pause"

// withLateCalls returns a run with the calls that have moved its money during later runs.
func withLateCalls(r *trial.Runner, run trace.Run) trace.Run {
	for _, call := range r.Service.Gateway.LateCalls(run.Thing) {
		run.Log = append(slices.Clip(run.Log), trace.Event{
			Kind: trace.Executed, Index: len(run.Log), At: run.Log.Last().At, Request: trace.NoRequest,
			Step: trace.Step{Server: trace.Provider, Text: "A later call"}, Reply: trace.Reply{Call: call},
		})
	}
	return run
}

// discardPasses makes the schedules inconclusive that have not failed.
func discardPasses(played []plan.Result, reason string) {
	for i := range played {
		if played[i].Result != report.Failed {
			played[i].Verdict = verdict.Inconclusive(reason)
		}
	}
}

const resumedLater = "the service went on with interrupted work after lockcost had stopped waiting. " +
	verdict.SetRecovery

// revise changes a result if its run has another outcome by now, and reports whether it has.
func revise(p *verdict.Profile, result *plan.Result, later trace.Run) bool {
	changed := later.State != result.Run.State
	if changed {
		later.Log = append(slices.Clip(later.Log), trace.Event{
			Kind: trace.Noted, Index: len(later.Log), At: later.Log.Last().At,
			Text: "The state is " + verdict.Show(result.Run.State) + ", but changes later",
		})
	}
	was, is := p.Progress(result.Run), p.Progress(later)
	expired := slices.ContainsFunc(later.Log.Keys(), func(k trace.LiveKey) bool { return k.TTL > 0 })
	switch {
	case was == verdict.Harmed, was == is && (is == verdict.Complete || !changed):
		return false
	case was == verdict.Incomplete && expired: // it may only be that a stale cache entry has expired
		return false
	case was == verdict.Complete && (is == verdict.Harmed || !p.MovesMoney()): // a new charge is not in this log
		result.Run, result.Verdict = later, p.Judge(later)
	default:
		result.Run, result.Verdict = later, verdict.Inconclusive(resumedLater)
	}
	return true
}

// discardPaymentsAfter makes the later failures inconclusive if they have moved money, since a new charge may have been
// for an earlier thing. Unlike a capture or a refund, it names no object that would tell.
func discardPaymentsAfter(resumed time.Time, played []plan.Result) {
	for i, result := range played {
		payments := result.Run.Log.Where(trace.Event.MovedMoney)
		if result.Ended.After(resumed) && result.Result == report.Failed && payments.Any() {
			played[i].Verdict = verdict.Inconclusive(resumedLater)
		}
	}
}
