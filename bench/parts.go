package bench

import (
	"lockcost/bench/internal/doctor"
	"lockcost/bench/internal/logwriter"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

// Parts returns the parts of a run that are separate processes. A program that
// calls Run must first pass them to reexec.Main.
func Parts() []reexec.Worker {
	return []reexec.Worker{doctor.Worker(), proxy.Worker(), logwriter.Part(), idlePart()}
}
