package failover

import (
	"context"
	"errors"
	"time"

	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/env/proxy"
)

// endpoint is a proxy that imitates the single address of a managed Redis (see env.TopologyEndpoint). It forwards to
// the primary that the Sentinels last announced, and resets all open connections when the primary changes.
//
// It listens on a separate port for each client, and forwards that port to the address that the client itself
// would dial. A fault on one client's routes therefore still affects only that client.
type endpoint struct {
	proxy  *proxy.Process
	routes []env.Redis // for each port, the Redis addresses that its client would dial
	stop   context.CancelFunc
	done   chan error // receives the result of follow
}

// endpointLag is how often an endpoint checks for a new primary, and so how long it may still lead to the old one.
const endpointLag = 10 * time.Millisecond

// startEndpoint starts the trial's endpoint, and replaces the Redis addresses in each client's stack with it.
func (t *trial) startEndpoint(ctx context.Context, clients []*env.Stack) (err error) {
	e := &endpoint{done: make(chan error, 1)}
	var targets []string
	for _, stack := range clients {
		e.routes = append(e.routes, stack.Redis)
		targets = append(targets, stack.Redis.DialAddr(stack.Redis.Primary))
	}
	if e.proxy, err = proxy.Start(ctx, proxy.Options{Targets: targets}); err != nil {
		return err
	}
	for i, stack := range clients {
		stack.Redis = env.Redis{Primary: e.proxy.Addr(i)}
	}
	ctx, e.stop = context.WithCancel(ctx)
	go func() { e.done <- e.follow(ctx, t) }()
	t.endpoint = e
	return nil
}

// follow redirects the endpoint to each new primary, until ctx ends.
func (e *endpoint) follow(ctx context.Context, t *trial) error {
	followed := 0
	for poll.Sleep(ctx, endpointLag) == nil {
		promoted := replicated(t).Promoted()
		if len(promoted) == followed {
			continue
		}
		followed = len(promoted)
		primary := t.servers.Addr(promoted[followed-1])
		for i, r := range e.routes {
			if err := e.proxy.Redirect(ctx, i, r.DialAddr(primary)); err != nil && ctx.Err() == nil {
				return err
			}
		}
	}
	return nil
}

func (e *endpoint) close() error {
	e.stop()
	return errors.Join(<-e.done, e.proxy.Close())
}
