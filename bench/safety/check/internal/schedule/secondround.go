package schedule

import (
	"slices"
	"strings"

	"lockcost/bench/safety/check/internal/trace"
	"lockcost/bench/safety/check/internal/verdict"
)

// planSecondRound holds the second request of each harmless race too, before each step that it has made there. The
// first steps of both are left out, since a request that has done nothing cannot overlap with another.
//
// It also leaves out a schedule that differs from an earlier one only in the order of steps that commute. That is a
// partial-order reduction (Godefroid, 1996), and removes most schedules of a request that uses an ORM.
func planSecondRound(fault string) func(Known) Plan {
	return func(k Known) (p Plan) {
		races := slices.DeleteFunc(k.firstRound(fault), func(r Result) bool {
			index := slices.IndexFunc(k.Profile.Steps[r.First.Number], func(s verdict.Step) bool {
				return s.Position == r.At.Position
			})
			return r.Harm != "" || r.Run.Doubt != "" || index <= 0 || waitsForReplica(r.At)
		})
		overlaps := make([]overlap, len(races))
		for i, r := range races {
			overlaps[i] = overlapOf(r)
		}
		for i, r := range races {
			for n, step := range k.overtaking(r) {
				covers := func(other overlap) bool { return other.covers(overlaps[i], step.Position, k.Profile.Schema) }
				if n > 0 && !waitsForReplica(step) && !slices.ContainsFunc(overlaps, covers) {
					r.Schedule.Until = &step
					p.Schedules = append(p.Schedules, r.Schedule)
				}
			}
		}
		return p
	}
}

// waitsForReplica reports whether a step is a WAIT. Holding it is the same as holding the next step, and Redisson may
// omit it after the failovers that precede a second round.
func waitsForReplica(s verdict.Step) bool {
	return s.Event.Step.Server == trace.Redis && strings.HasPrefix(s.Event.Step.Operation, "WAIT")
}

// overlap is the beginning of a race, up to the moment at which the first request was resumed.
type overlap struct {
	Schedule
	first, second trace.Log // the steps of the first request, and all events of the second
}

func overlapOf(r Result) overlap {
	log := r.Run.Log.Before(r.Run.Log.Of(trace.Resumed)[0].Index)
	second := log.Of(trace.Sent, trace.FollowedUp).Last().Request
	return overlap{r.Schedule, log.NotBy(second).Steps(), log.By(second)}
}

// covers reports whether holding the second request at a position has the same effect in o as in later. It has if the
// further steps that the first request has made in later commute with all that the second does up to there.
func (o overlap) covers(later overlap, until verdict.Position, schema verdict.Schema) bool {
	if o.First != later.First || o.Second != later.Second || len(later.first) <= len(o.first) {
		return false
	}
	steps := later.second.Steps()
	held := slices.Index(verdict.Positions(steps), until)
	conflicts := func(e trace.Event) bool { return !schema.Commutes(e, steps[:held]) }
	return held >= 0 && beginsWith(later.first, o.first) && beginsWith(o.second.Steps(), steps[:held+1]) &&
		!slices.ContainsFunc(later.first[len(o.first):], conflicts)
}

// beginsWith reports whether a log begins with steps that have the shapes of those in prefix.
func beginsWith(log, prefix trace.Log) bool {
	return len(log) >= len(prefix) &&
		slices.EqualFunc(log[:len(prefix)], prefix, func(a, b trace.Event) bool { return a.Shape == b.Shape })
}

// overtaking returns the steps that the second request has made while the first was held.
func (k Known) overtaking(r Result) []verdict.Step {
	log := overlapOf(r).second
	if r.Fault == webhookRace { // in a serial run, the webhooks find the request's work done, and make other steps
		return k.Profile.StepsOf(trace.Run{ID: r.Run.ID, Log: log})
	}
	made := verdict.Positions(log.Steps())
	return slices.DeleteFunc(slices.Clone(k.Profile.Steps[r.Second.Number]), func(s verdict.Step) bool {
		return !slices.Contains(made, s.Position)
	})
}
