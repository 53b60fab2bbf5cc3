package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
)

// startQuorum starts servers that need a quorum to become ready, and waits for all of
// them.
func (b *builder) startQuorum(ctx context.Context, servers []*server) error {
	if err := forEach(ctx, servers, b.run); err != nil {
		return err
	}
	// Wait for all of them: the first one that fails may only be waiting for
	// another.
	errs := make([]error, len(servers))
	var wg sync.WaitGroup
	for i, srv := range servers {
		wg.Go(func() { errs[i] = srv.await(ctx, srv.ready) })
	}
	wg.Wait()
	return quorumError(servers, errs)
}

// quorumError summarizes readiness errors. If some servers are not even listening, it
// blames only those, because the others are waiting for them.
func quorumError(servers []*server, errs []error) error {
	var dialErrs []error
	var names []string
	for i, err := range errs {
		if exited := (*exitError)(nil); errors.As(err, &exited) {
			return exited
		}
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
			dialErrs = append(dialErrs, err)
			names = append(names, servers[i].Name)
		}
	}
	if len(dialErrs) == 0 {
		return cmp.Or(errs...)
	}
	msg := fmt.Sprintf("%d of %d servers do not listen", len(dialErrs), len(servers))
	if 2*len(dialErrs) > len(servers) {
		msg += ", and a majority is needed"
	}
	return fmt.Errorf("%s: %s: %w", strings.Join(names, ", "), msg, errors.Join(dialErrs...))
}
