package history

// Builders for test histories. Times are small numbers, since the checkers do not depend
// on the unit.

// never, as a release time, means that there was no release.
const never = -1

// grant returns a granted operation.
func grant(order, invoked, returned, ttl, release int64) Op {
	o := Op{
		Client: "first", Order: order, TTLNS: ttl,
		Acquire: Step{InvokedNS: invoked, ReturnedNS: returned, Result: Granted},
	}
	if release != never {
		o.Release = &Step{InvokedNS: release, ReturnedNS: release + 1, Result: Released}
	}
	return o
}

// attempt returns an acquisition that was not granted.
func attempt(order, invoked, returned int64, result string) Op {
	o := grant(order, invoked, returned, 100, never)
	o.Client, o.Acquire.Result = "second", result
	return o
}

// with returns o after change.
func with(o Op, change func(*Op)) Op {
	change(&o)
	return o
}

func step(invoked, returned int64, result string) *Step {
	return &Step{InvokedNS: invoked, ReturnedNS: returned, Result: result}
}
