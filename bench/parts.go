package bench

import (
	"lockcost/bench/doctor"
	"lockcost/bench/scribe"
	"lockcost/env/link"
	"lockcost/env/reexec"
)

// Parts returns the parts of a run that are separate processes. A program that
// calls Run must first pass them to reexec.Main.
func Parts() []reexec.Part {
	return []reexec.Part{doctor.Part(), link.Part(), scribe.Part(), idlePart()}
}
