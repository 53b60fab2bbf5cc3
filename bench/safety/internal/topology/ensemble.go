package topology

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/workloads/lock"
)

const (
	requestTimeout  = time.Second
	electionTimeout = 15 * time.Second
)

var errNoLeader = errors.New("no leader")

// Ensemble is a lock service whose members elect a leader, such as etcd. A single server is treated as an
// ensemble whose only member is always the leader.
type Ensemble struct {
	servers *Servers
	service *lock.Service
	access  env.Access

	observer lock.Observer // nil until Locks is called
	observed string        // the node that observer is connected to

	leader     string
	epoch      uint64
	firstEpoch uint64
}

func openEnsemble(ctx context.Context, servers *Servers) (*Ensemble, error) {
	service := servers.path.Service()
	e := &Ensemble{servers: servers, service: service, access: servers.stack.Services[service.Name]}
	if err := e.AwaitHealthy(ctx, RecoveryTimeout); err != nil {
		return nil, err
	}
	e.firstEpoch = e.epoch
	return e, e.awaitWrite(ctx)
}

// states asks the members for their state, concurrently.
func (e *Ensemble) states(ctx context.Context, nodes []string) (map[string]env.Member, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	var errs error
	states := map[string]env.Member{}
	for _, node := range nodes {
		wg.Go(func() {
			state, err := e.service.Status(ctx, e.access, e.servers.Addr(node))
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = errors.Join(errs, fmt.Errorf("%s: %w", node, err))
				return
			}
			states[node] = state
		})
	}
	wg.Wait()
	return states, errs
}

// leaderOf returns the leader with the highest epoch, or "" if nobody leads.
func leaderOf(states map[string]env.Member) (leader string, epoch uint64) {
	for node, state := range states {
		if state.Leader && state.Epoch >= epoch {
			leader, epoch = node, state.Epoch
		}
	}
	return leader, epoch
}

// Leader implements Topology.
func (e *Ensemble) Leader() string { return e.leader }

// AwaitHealthy implements Topology.
func (e *Ensemble) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	return poll.Until(ctx, timeout, func() error {
		states, err := e.states(ctx, e.servers.Of(e.service))
		if err != nil {
			return err
		}
		leader, epoch := leaderOf(states)
		if leader == "" {
			return errNoLeader
		}
		for node, state := range states {
			if state.Leader != (node == leader) || state.Epoch != 0 && state.Epoch != epoch {
				return fmt.Errorf("%s does not follow %s yet", node, leader)
			}
		}
		e.leader, e.epoch = leader, epoch
		return nil
	})
}

// Failovers returns 1 if there has been any election since the ensemble was opened, and otherwise 0. It fails
// if a member does not answer.
func (e *Ensemble) Failovers(ctx context.Context) (int64, error) {
	states, err := e.states(ctx, e.servers.Of(e.service))
	if err != nil {
		return 0, err
	}
	if leader, epoch := leaderOf(states); leader != e.leader || epoch != e.firstEpoch {
		return 1, nil
	}
	return 0, nil
}

// AwaitElection waits until another member leads and accepts writes.
func (e *Ensemble) AwaitElection(ctx context.Context) error {
	others := slices.DeleteFunc(e.servers.Of(e.service), func(node string) bool { return node == e.leader })
	err := poll.Until(ctx, electionTimeout, func() error {
		states, err := e.states(ctx, others)
		leader, epoch := leaderOf(states)
		if leader == "" || epoch <= e.epoch {
			return errors.Join(errNoLeader, err)
		}
		e.leader, e.epoch = leader, epoch
		return nil
	})
	if err != nil {
		return fmt.Errorf("no leader was elected in place of %s: %w", e.leader, err)
	}
	return e.awaitWrite(ctx)
}

func (e *Ensemble) awaitWrite(ctx context.Context) error {
	return poll.Until(ctx, electionTimeout, func() error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		if err := e.service.Write(ctx, e.access, e.servers.Addr(e.leader), e.servers.prefix); err != nil {
			return fmt.Errorf("writing to the leader %s: %w", e.leader, err)
		}
		return nil
	})
}

// Locks returns the locks that the leader has. It does not ask the other members, which may be down.
func (e *Ensemble) Locks(ctx context.Context) (Locks, error) {
	if e.observed != e.leader {
		e.Close()
		observer, err := e.service.Observe(e.access, e.servers.Addr(e.leader), e.servers.prefix)
		if err != nil {
			return nil, fmt.Errorf("connecting to %s: %w", e.leader, err)
		}
		e.observer, e.observed = observer, e.leader
	}
	ctx, cancel := context.WithTimeout(ctx, SettleTimeout)
	defer cancel()
	names, err := e.observer.Locks(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the locks on %s: %w", e.leader, err)
	}
	locks := Locks{}
	for _, name := range names {
		if order, ok := client.ParseOrder(name); ok {
			locks[order] = true
		}
	}
	return locks, nil
}

// Close implements Topology.
func (e *Ensemble) Close() {
	if e.observer != nil {
		e.observer.Close()
	}
	e.observer, e.observed = nil, ""
}
