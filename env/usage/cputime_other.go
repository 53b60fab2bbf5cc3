//go:build !linux || portable

package usage

import "time"

// cpuTime is known only on Linux.
func cpuTime(int, bool) (time.Duration, bool) { return 0, false }
