package plan

import (
	"slices"
	"strings"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// SecondRound holds the second request of each harmless race too, before each step that it has made there. The
// first steps of both are left out, since a request that has done nothing cannot overlap with another.
//
// For a long request, it also leaves out a schedule that differs from another only in the order of steps that commute.
// That is a partial-order reduction (Godefroid, 1996). A short request can afford those schedules, which may still show
// a race in something that lockcost does not see, such as a file.
func SecondRound(fault string) func(Known) Plan {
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
			covered := 0
			for _, other := range overlaps {
				if k.Profile.Long() {
					covered = max(covered, other.covers(overlaps[i], k.Profile.Schema))
				}
			}
			needless := verdict.Positions(overlaps[i].second.Steps())[:covered]
			for n, step := range k.overtaking(r) {
				if n > 0 && !step.Omitted && !waitsForReplica(step) && !slices.Contains(needless, step.Position) {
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
	held := log.Of(trace.Held)[0].Index
	second := log.After(held).Of(trace.Sent, trace.FollowedUp)[0].Request
	first := log.Steps().Where(func(e trace.Event) bool { return e.Request < second })
	return overlap{r.Schedule, first, log.By(second)}
}

// covers returns before how many of its steps the second request can be held with the same effect in o as in later. The
// effect is the same if the further steps that the first request has made in later commute with those of the second.
func (o overlap) covers(later overlap, schema verdict.Schema) int {
	if o.First != later.First || o.Second != later.Second ||
		len(later.first) <= len(o.first) || commonPrefix(later.first, o.first) < len(o.first) {
		return 0
	}
	further, second := later.first[len(o.first):], later.second.Steps()
	n, common := 0, commonPrefix(second, o.second.Steps())
	for n < common && schema.Commute(further, second[max(0, n-1):n]) {
		n++
	}
	return n
}

// commonPrefix returns how many steps at the beginning of two logs have the same shapes.
func commonPrefix(a, b trace.Log) (n int) {
	for n < min(len(a), len(b)) && a[n].Shape == b[n].Shape {
		n++
	}
	return n
}

// equivalent reports whether s would repeat a schedule of the second round that has held the second request a little
// earlier. It would if the steps in between commute with what the first request has done meanwhile.
func (k Known) equivalent(r Result, s Schedule) bool {
	if r.Until == nil || r.First != s.First || r.Second != s.Second || r.At.Position != s.At.Position {
		return false
	}
	resumed := r.Run.Log.Of(trace.Resumed)
	if r.Run.Doubt != "" || len(resumed) != 2 || len(r.Run.Log.Of(trace.Held)) != 2 {
		return false
	}
	first, second := r.Run.Log.Steps().NotBy(resumed[1].Request), r.Run.Log.Steps().By(resumed[1].Request)
	held := slices.Index(verdict.Positions(second), s.Until.Position)
	between := second[:max(held, 0)].After(resumed[1].Index)
	return between.Any() && k.Profile.Schema.Commute(between, first.After(resumed[0].Index))
}

// overtaking returns the steps that the second request has made while the first was held.
func (k Known) overtaking(r Result) []verdict.Step {
	log := overlapOf(r).second
	if r.Fault == FaultWebhookRace { // in a serial run, the webhooks find the request's work done, and make other steps
		return k.Profile.StepsOf(trace.Run{ID: r.Run.ID, Log: log})
	}
	made := verdict.Positions(log.Steps())
	return slices.DeleteFunc(slices.Clone(k.Profile.Steps[r.Second.Number]), func(s verdict.Step) bool {
		return !slices.Contains(made, s.Position)
	})
}
