package external

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"lockcost/env"
	"lockcost/env/database"
)

// checkService checks that the servers are healthy members of one ensemble, and returns
// the reachable ones.
func checkService(
	ctx context.Context, s *env.Stack, service *env.ServerKind, access env.Access,
) (up []string, err error) {
	first, ensemble, leader := "", "", ""
	return checkQuorum(s, access.Addrs, func(addr string) error {
		server := service.Title + " at " + addr
		m, err := service.Status(ctx, access, addr)
		switch {
		case err != nil:
			return explainService(server, service, access, err)
		case m.Standalone && len(access.Addrs) > 1:
			return fmt.Errorf("%s is standalone: list it alone, or list the members of one ensemble", server)
		case ensemble != "" && m.Ensemble != ensemble:
			return fmt.Errorf("%s is not in the same ensemble as %s", server, first)
		case m.Leader && leader != "":
			return fmt.Errorf("%s is not in the same ensemble as %s: both are leaders", server, leader)
		case m.Leader:
			leader = addr
		}
		if first == "" {
			first, ensemble = addr, m.Ensemble
		}
		if err := service.Health(ctx, access, addr); err != nil {
			return fmt.Errorf("%s is unhealthy: %s", server, firstLine(err.Error()))
		}
		return nil
	})
}

func explainService(server string, service *env.ServerKind, access env.Access, err error) error {
	if access.DSN != "" {
		address, _ := database.Parse(access.DSN) // Backend.parse has accepted it
		return explainDatabase(server, address, err)
	}
	for text, advice := range service.Hints {
		if strings.Contains(err.Error(), text) {
			return fmt.Errorf("%s %s", server, advice)
		}
	}
	switch {
	case errors.Is(err, env.ErrNoLeader):
		return fmt.Errorf("%s has no quorum: %w; check that a majority of its members are running", server, err)
	case env.IsDisconnect(err) && access.TLS != nil:
		return fmt.Errorf("%s closed the connection: for plaintext, use %s://", server, service.Scheme)
	case env.IsDisconnect(err) && service.TLSScheme != "":
		return fmt.Errorf("%s closed the connection: is it %s? If it requires TLS, use %s://",
			server, service.Title, service.TLSScheme)
	}
	return explainNetwork(server, err, access.TLS)
}
