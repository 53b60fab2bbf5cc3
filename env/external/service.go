package external

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"lockcost/env"
)

// checkService checks that the servers serve and belong to one cluster. It
// returns those that do.
func checkService(ctx context.Context, s *env.Stack, service *env.Service, at env.Access) (up []string, err error) {
	first, cluster, leader := "", "", ""
	return answering(s, at.Addrs, func(addr string) error {
		what := service.Title + " at " + addr
		m, err := service.Status(ctx, at, addr)
		switch {
		case err != nil:
			return explainService(what, service, at, err)
		case m.Standalone && len(at.Addrs) > 1:
			return fmt.Errorf("%s is in no cluster with others: give it alone, or servers of one cluster", what)
		case cluster != "" && m.Ensemble != cluster:
			return fmt.Errorf("%s is of another cluster than the one at %s", what, first)
		case m.Leader && leader != "":
			return fmt.Errorf("%s is of another cluster than the one at %s: both are leaders", what, leader)
		case m.Leader:
			leader = addr
		}
		if first == "" {
			first, cluster = addr, m.Ensemble
		}
		if err := service.Health(ctx, at, addr); err != nil {
			return fmt.Errorf("%s does not serve: %s", what, firstLine(err.Error()))
		}
		return nil
	})
}

func explainService(what string, service *env.Service, at env.Access, err error) error {
	for text, advice := range service.Hints {
		if strings.Contains(err.Error(), text) {
			return fmt.Errorf("%s %s", what, advice)
		}
	}
	switch {
	case errors.Is(err, env.ErrNoLeader):
		return fmt.Errorf("%s has no quorum: %w; see that a majority of its cluster runs", what, err)
	case isTimeout(err):
		return silentError{fmt.Errorf("%s does not answer (timed out): see that it runs, that a majority of its cluster does, and that no firewall is between", what)}
	case closed(err) && at.TLS != nil:
		return fmt.Errorf("%s closes the connection: if it has no TLS, give its address as %s://", what, service.Scheme)
	case closed(err) && service.TLSScheme != "":
		return fmt.Errorf("%s closes the connection: is it %s? If it wants TLS, give its address as %s://", what, service.Title, service.TLSScheme)
	}
	return unreachable(what, err, at.TLS)
}
