package cost

import (
	"lockcost/bench/cost/internal/awake"
	"lockcost/bench/cost/internal/delayserver"
	"lockcost/bench/cost/internal/noise"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

// Subprocesses returns the helper processes of a run. A program that calls Run must first pass
// them to reexec.Main.
func Subprocesses() []reexec.Worker {
	return []reexec.Worker{awake.Worker(), delayserver.Worker(), noise.Worker(), proxy.Worker()}
}
