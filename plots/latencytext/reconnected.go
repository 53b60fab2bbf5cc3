package latencytext

import (
	"slices"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// inState returns the state of the replica in which a step of a path was measured, as the end of a clause. It returns ""
// unless that is the slow one, and the path waits for the replica.
func (s Sweep) inState(c latency.Capacity, step latency.Step) string {
	switch {
	case step.Reconnected:
		return " " + AfterReconnection
	case c.WaitsForReplicas && onlySlow(s.Plan):
		return " " + stateName(s.Plan, s.Plan.Networks[0])
	}
	return ""
}

// missesOnlyReconnected returns the paths that miss the SLO at one of the user's rates, but only in the second state.
func (s Sweep) missesOnlyReconnected() []latency.Capacity {
	return s.where(func(c latency.Capacity) bool {
		outcome, step := analysis.Verdict(c, s.Plan.Sweep.RatesPerS)
		return outcome == latency.SLOMissed && step.Reconnected && slices.Contains(s.Plan.Sweep.RatesPerS, step.RatePerS)
	})
}

// reconnectionAdvice names the paths of missesOnlyReconnected, and says what would help them. It returns "" if there are
// none.
func (s Sweep) reconnectionAdvice() string {
	paths := s.missesOnlyReconnected()
	if len(paths) == 0 {
		return ""
	}
	return "The SLO is missed by " + s.list(paths) + " " + AfterReconnection + ". " +
		upgradeAdvice(slices.ContainsFunc(paths, blocksConnection))
}

// stateNote explains the states of the replica in a sweep that has simulated the slow one, and is otherwise "".
func (s Sweep) stateNote() string {
	const slow = "A slow replica lacks TCP_NODELAY, so Nagle's algorithm holds back its answers to WAIT until the primary " +
		"writes again. " + SlowVersions + " It was simulated without other writes, of which hundreds a second would " +
		"shorten the delay."
	onlyFirst := func(step latency.Step) bool { return !step.Reconnected }
	switch {
	case onlySlow(s.Plan):
		return slow
	case !hasBothStates(s.Record):
		return ""
	case slices.ContainsFunc(s.waiting(), func(c latency.Capacity) bool { // as in a record from before run/v11
		return len(c.Lag) > 1 && slices.ContainsFunc(c.Lag[1:], onlyFirst)
	}):
		return slow + " WAIT has its worse result at the given rates, and that of a fast replica at other rates and lags."
	}
	return slow + " WAIT has its worse result at the given rates, and that of the slow replica at other rates and lags."
}

// reconnectionRows returns the row of breaksFirst about the second state, if that was measured.
func (s Sweep) reconnectionRows() [][]string {
	if !hasBothStates(s.Record) {
		return nil
	}
	return [][]string{{
		AfterReconnection + " (Redis before 8.12; always on Valkey 8.1+)",
		"WAIT is as slow as the first table says, if little else writes",
	}}
}
