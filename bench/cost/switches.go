package cost

import (
	"lockcost/bench/cost/internal/noise"
	"lockcost/bench/load"
	"lockcost/env/placement"
	"lockcost/env/programs"
	"lockcost/env/spelling"
)

// NoiseFilterEnv is the name of an environment variable. If its value is "off", every moment counts however much the
// machine was disturbed.
const NoiseFilterEnv = noise.FilterEnv

// ReadSwitches gives the environment variables that turn a feature off the one spelling that their readers know. It
// returns an error if one has a value other than yes or no.
func ReadSwitches() error {
	return spelling.Switches(placement.PinEnv, load.PollEnv, NoiseFilterEnv, programs.FetchEnv)
}
