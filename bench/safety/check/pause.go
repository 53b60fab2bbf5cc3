package check

import (
	"context"
	"errors"
	"strconv"

	"lockcost/bench/internal/poll"
	"lockcost/env"
)

// writePause is a CLIENT PAUSE WRITE on the primary, during which reads succeed and writes wait.
type writePause struct {
	*replicaSet
	others int // the clients that were blocked before the pause, for example in BLPOP
}

func pauseCommand() []any { return []any{"client", "pause", serverTimeout.Milliseconds(), "write"} }

// pauseWrites begins a pause. It fails on a Redis older than 6.2.
func (r *replicaSet) pauseWrites(ctx context.Context) (writePause, error) {
	p := writePause{replicaSet: r}
	p.others = p.waiting(ctx)
	return p, p.primary.Do(ctx, pauseCommand()...).Err()
}

// waiting returns how many clients wait for the end of the pause, or at most 0 if Redis does not answer.
func (p writePause) waiting(ctx context.Context) int {
	info, _ := env.ReadInfo(ctx, p.primary.Client, "clients")
	blocked, _ := strconv.Atoi(info["blocked_clients"])
	return blocked - p.others
}

// step lets the writes that are waiting pass, and no later ones. To leave no gap, it queues the next
// pause behind them, in a pipeline that begins with a write that has no effect.
func (p writePause) step(ctx context.Context) error {
	ahead, paused := p.waiting(ctx), make(chan error, 1)
	go func() {
		c := p.client(p.primary.addr, 0) // the primary's client has one connection, which must stay free
		defer c.Close()
		pipeline := c.Pipeline()
		pipeline.Del(ctx, "lockcost:no-such-key")
		pipeline.Do(ctx, pauseCommand()...)
		_, err := pipeline.Exec(ctx)
		paused <- err
	}()
	// If a client gives up meanwhile, the number does not rise, but the pipeline has long been queued.
	_ = poll.Until(ctx, patience, func() error {
		if p.waiting(ctx) <= ahead {
			return errPending
		}
		return nil
	})
	return errors.Join(p.end(ctx), <-paused)
}

func (p writePause) end(ctx context.Context) error { return p.primary.ClientUnpause(ctx).Err() }
