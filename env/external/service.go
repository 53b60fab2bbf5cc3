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
func checkService(ctx context.Context, s *env.Stack, service *env.Service, access env.Access) (up []string, err error) {
	first, ensemble, leader := "", "", ""
	return checkQuorum(s, access.Addrs, func(addr string) error {
		server := service.Title + " at " + addr
		m, err := service.Status(ctx, access, addr)
		switch {
		case err != nil:
			return explainService(server, service, access, err)
		case m.Standalone && len(access.Addrs) > 1:
			return fmt.Errorf("%s is in no cluster with others: give it alone, or servers of one cluster", server)
		case ensemble != "" && m.Ensemble != ensemble:
			return fmt.Errorf("%s is of another cluster than the one at %s", server, first)
		case m.Leader && leader != "":
			return fmt.Errorf("%s is of another cluster than the one at %s: both are leaders", server, leader)
		case m.Leader:
			leader = addr
		}
		if first == "" {
			first, ensemble = addr, m.Ensemble
		}
		if err := service.Health(ctx, access, addr); err != nil {
			return fmt.Errorf("%s does not serve: %s", server, firstLine(err.Error()))
		}
		return nil
	})
}

func explainService(server string, service *env.Service, access env.Access, err error) error {
	for text, advice := range service.Hints {
		if strings.Contains(err.Error(), text) {
			return fmt.Errorf("%s %s", server, advice)
		}
	}
	switch {
	case errors.Is(err, env.ErrNoLeader):
		return fmt.Errorf("%s has no quorum: %w; see that a majority of its cluster runs", server, err)
	case isTimeout(err):
		return unreachableError{fmt.Errorf("%s does not answer (timed out): see that it runs, that a majority of its cluster does, and that no firewall is between", server)}
	case isClosed(err) && access.TLS != nil:
		return fmt.Errorf("%s closes the connection: if it has no TLS, give its address as %s://", server, service.Scheme)
	case isClosed(err) && service.TLSScheme != "":
		return fmt.Errorf("%s closes the connection: is it %s? If it wants TLS, give its address as %s://", server, service.Title, service.TLSScheme)
	}
	return explainNetwork(server, err, access.TLS)
}
