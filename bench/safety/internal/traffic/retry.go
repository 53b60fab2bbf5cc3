package traffic

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/bench/safety/history"
	"lockcost/env/poll"
)

// retryBackoff is the pause between two rounds of retries.
const retryBackoff = 500 * time.Millisecond

// Retry repeats the job of each order, in rounds, until it is paid. It begins no new round after the time
// limit. It uses the second client, because some scenarios keep the first one on the old primary.
func (t *Traffic) Retry(ctx context.Context, orders []int64, limit time.Duration) error {
	return t.repeat(ctx, orders, limit, func(order int64) history.Op {
		op := t.Clients[1].Do(ctx, order, 0)
		op.Retry = true
		return op
	})
}

// RetryHolder is like Retry for the holder's orders that it could not finish, but uses the first client. These jobs
// are a part of the scenario, and so are not marked as retries.
func (o *Takeover) RetryHolder(ctx context.Context, limit time.Duration) error {
	var orders []int64
	for _, j := range o.Jobs {
		if !j.Op.Settled() {
			orders = append(orders, j.Op.Order)
		}
	}
	t := o.traffic
	return t.repeat(ctx, orders, limit, func(order int64) history.Op { return t.Clients[0].Do(ctx, order, 0) })
}

func (t *Traffic) repeat(ctx context.Context, orders []int64, limit time.Duration, job func(int64) history.Op) error {
	for deadline := time.Now().Add(limit); ; {
		ops := make([]history.Op, len(orders))
		var g errgroup.Group
		g.SetLimit(t.config.Options.Settings.Workers) // so that no job times out waiting for a connection
		for i, order := range orders {
			g.Go(func() error {
				ops[i] = job(order)
				t.recorder.Add(ops[i])
				return context.Cause(ctx)
			})
		}
		if err := g.Wait(); err != nil {
			return err
		}
		orders = nil
		for _, op := range slices.DeleteFunc(ops, func(op history.Op) bool { return op.Settled() }) {
			orders = append(orders, op.Order)
		}
		if len(orders) == 0 || time.Now().After(deadline) {
			return nil
		}
		if err := poll.Sleep(ctx, min(retryBackoff, time.Until(deadline))); err != nil {
			return err
		}
	}
}
