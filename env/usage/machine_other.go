//go:build !linux || portable

package usage

// ReadMachine returns a reading that shows no activity, because the counters are known only on Linux.
func ReadMachine(_, _ []int) Machine { return Machine{} }
