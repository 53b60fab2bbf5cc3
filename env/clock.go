package env

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"
)

// clockSamples is how often the server is asked for its time. The fastest
// answer is the most exact.
const clockSamples = 20

// ClockOffset tells how far this machine's clock is ahead of the primary's
// TIME. The uncertainty is half the round trip.
func ClockOffset(ctx context.Context, r Redis) (offset, uncertainty time.Duration, err error) {
	client := redis.NewClient(r.Options(r.Primary))
	defer client.Close()
	for i := range clockSamples {
		start := time.Now()
		serverTime, err := client.Time(ctx).Result()
		half := time.Since(start) / 2
		if err != nil {
			return 0, 0, fmt.Errorf("asking %s for its time: %w", r.Primary, err)
		}
		if i == 0 || half < uncertainty {
			offset, uncertainty = start.Add(half).Sub(serverTime), half
		}
	}
	return offset, uncertainty + time.Microsecond, nil // TIME counts microseconds
}
