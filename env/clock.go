package env

import (
	"context"
	"fmt"
	"time"
)

// clockSamples is the number of TIME commands. The one with the lowest RTT is used.
const clockSamples = 20

// ClockOffset returns how far the local clock is ahead of the primary's. The uncertainty
// is half the RTT.
func ClockOffset(ctx context.Context, r Redis) (offset, uncertainty time.Duration, err error) {
	client := r.Client(r.Primary)
	defer client.Close()
	for i := range clockSamples {
		start := time.Now()
		serverTime, err := client.Time(ctx).Result()
		half := time.Since(start) / 2
		if err != nil {
			return 0, 0, fmt.Errorf("TIME on %s: %w", r.Primary, err)
		}
		if i == 0 || half < uncertainty {
			offset = start.Add(half).Sub(serverTime)
			uncertainty = half
		}
	}
	return offset, uncertainty + time.Microsecond, nil // TIME counts microseconds
}
