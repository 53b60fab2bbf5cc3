package external

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"strings"

	"lockcost/env"
)

func (p Provider) via() (map[string]string, error) {
	if len(p.Via) == 0 {
		return nil, nil
	}
	via := make(map[string]string, len(p.Via))
	for _, pair := range p.Via {
		announced, dial, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("%q: want the address that a Sentinel announces and the one to dial, host:port=host:port",
				pair)
		}
		for _, addr := range []string{announced, dial} {
			if err := checkHostPort(addr); err != nil {
				return nil, fmt.Errorf("%q: %w", pair, err)
			}
		}
		if _, duplicate := via[announced]; duplicate {
			return nil, fmt.Errorf("%q: %s is listed twice", pair, announced)
		}
		via[announced] = dial
	}
	return via, nil
}

// checkHostPort checks that addr has both a host and a port.
func checkHostPort(addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil || host == "" {
		return fmt.Errorf("%q is not host:port", addr)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("%q has no port from 1 to 65535", addr)
	}
	return nil
}

// checkAnnounced checks that we can reach the primary at the address that a
// Sentinel announces, because the lock client will dial that address.
func checkAnnounced(ctx context.Context, r env.Redis, sentinel, announced string, primary identity) error {
	dial := r.DialAddr(announced)
	if dial == primary.addr {
		return nil
	}
	info, err := serverInfo(ctx, r, "Redis at "+dial, dial)
	if err == nil && primary.runID != "" && info["run_id"] != primary.runID {
		err = fmt.Errorf("the Redis at %s is not the primary at %s", dial, primary.addr)
	}
	if err != nil {
		return explainAnnounced(err, r, sentinel, announced)
	}
	return nil
}

// explainAnnounced adds to an error where the announced address came from.
func explainAnnounced(err error, r env.Redis, sentinel, announced string) error {
	if other, ok := r.Via[announced]; ok {
		return fmt.Errorf("%w; Sentinel at %s announces it as %s, which --nat-map replaces by %s",
			err, sentinel, announced, other)
	}
	return fmt.Errorf("%w; Sentinel at %s announces this address: to dial a different one, add --nat-map %s=HOST:PORT",
		err, sentinel, announced)
}
