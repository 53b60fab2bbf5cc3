package history

import "slices"

// Outcomes counts how acquisitions ended, except for those that failed.
type Outcomes struct {
	Granted, Held, Unreplicated int64
}

// CountOutcomes counts the acquisitions by their results.
func CountOutcomes(ops []Op) Outcomes {
	var n Outcomes
	for i := range ops {
		switch ops[i].Acquire.Result {
		case Granted:
			n.Granted++
		case Held:
			n.Held++
		case Unreplicated:
			n.Unreplicated++
		}
	}
	return n
}

// otherKind is the kind of errors that were recorded without one.
const otherKind = "other"

// Errors counts the steps that failed, by the kind of their error. For an
// acquisition that is the kind alone, such as redis-timeout. For later steps
// the step comes first, such as "charge: connection". An operation counts once
// for each failed step. Answers such as Held, Stale or Lost are not failures.
// The map is never nil.
func Errors(ops []Op) map[string]int64 {
	kinds := make(map[string]int64)
	count := func(prefix string, s *Step, expected ...string) {
		switch {
		case s == nil, slices.Contains(expected, s.Result):
		case s.Result == "":
			kinds[prefix+otherKind]++
		default:
			kinds[prefix+s.Result]++
		}
	}
	for i := range ops {
		o := &ops[i]
		count("", &o.Acquire, Granted, Held, Unreplicated)
		count("read: ", o.Read, Unpaid, Paid, Stale, Claimed, Lost)
		count("pay: ", o.Pay, Paid, InProgress, Lost)
		count("charge: ", o.Charge, Charged, Duplicate, Stale, Lost)
		count("release: ", o.Release, Released, Lost)
	}
	return kinds
}

// Answered reports whether the service said if the lock was free. Unreplicated means that
// it was.
func (o *Op) Answered() bool {
	return o.granted() || o.Acquire.Result == Held || o.Acquire.Result == Unreplicated
}
