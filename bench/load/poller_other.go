//go:build !linux || portable

package load

import (
	"errors"

	"lockcost/env/timer"
)

// newPoller is never called on systems other than Linux. They lack CPU affinity, so the driver cannot have the
// dedicated CPU that polling needs.
func newPoller(*timer.Clock) (*poller, error) { return nil, errors.ErrUnsupported }
