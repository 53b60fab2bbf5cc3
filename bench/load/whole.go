package load

// Whole reports whether the operation of a slot will be a whole one, and not partial: see Plan.PartialRatio.
func Whole(p Plan, slot int64) bool { return !p.partial(slot) }
