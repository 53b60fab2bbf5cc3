package failover

import (
	"context"
	"errors"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/env"
	"lockcost/env/proxy"
)

// endpoint is the single address that clients know with env.TopologyEndpoint. It forwards to the
// primary that the Sentinels last announced, and resets all open connections at a switch.
//
// It has a port for each client, from which it dials the servers as that client would. A fault on
// one client's routes therefore still affects only that client.
type endpoint struct {
	proxy  *proxy.Process
	routes []env.Redis // by port
	stop   context.CancelFunc
	done   chan error // receives the result of follow
}

// endpointLag is how long an endpoint may lead to the old primary after an announcement.
const endpointLag = 10 * time.Millisecond

// startEndpoint starts the trial's endpoint, and makes it the only Redis of the clients' stacks.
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
