package history

import (
	"cmp"
	"slices"
)

// Count returns how many acquisitions ended with the given result.
func Count(ops []Op, result string) (n int64) {
	for i := range ops {
		if ops[i].Acquire.Result == result {
			n++
		}
	}
	return n
}

// Errors counts the steps that failed, by the kind of their error. For an
// acquisition that is the kind alone, such as redis-timeout. For later steps
// the step comes first, such as "charge: connection". An operation counts once
// for each failed step. Answers such as Held, Stale or Lost are not failures.
// The map is never nil.
func Errors(ops []Op) map[string]int64 {
	kinds := make(map[string]int64)
	count := func(prefix string, s *Step, expected ...string) {
		if s != nil && !slices.Contains(expected, s.Result) {
			kinds[prefix+cmp.Or(s.Result, "other")]++
		}
	}
	for i := range ops {
		o := &ops[i]
		count("", &o.Acquire, Granted, Held, Unreplicated)
		count("read: ", o.Read, Unpaid, Paid, Stale, Claimed, Lost)
		count("create intent: ", o.CreateIntent, Created, Lost)
		count("store intent: ", o.StoreIntent, Stored, Lost)
		count("pay: ", o.Pay, Paid, InProgress, Lost)
		count("charge: ", o.Charge, Charged, Duplicate, Stale, Lost)
		count("release: ", o.Release, Released, Lost)
	}
	return kinds
}

// Answered reports whether the service said whether the lock was free. The result Unreplicated means
// that it was free.
func (o *Op) Answered() bool {
	return o.granted() || o.Acquire.Result == Held || o.Acquire.Result == Unreplicated
}

// Settled reports whether the ledger told the job that its order is paid, by this job or by an earlier one.
func (o *Op) Settled() bool {
	return o.Read != nil && o.Read.Result == Paid || o.Charge != nil && o.Charge.Result == Charged
}

// Refused reports whether the lock client reported a failure of its own accord, for example because no replica
// acknowledged the lock. It is false if someone else held the lock, or if the trial's timeout ended the attempt.
func (o *Op) Refused() bool { return !o.granted() && o.Acquire.Result != Held && !o.CutOff }
