package external

import (
	"fmt"
	"slices"

	"lockcost/env"
)

// checkQuorum checks each server and returns the reachable ones. An unreachable minority
// only adds warnings. Any other error is fatal.
func checkQuorum(s *env.Stack, addrs []string, check func(addr string) error) (up []string, err error) {
	var down []error
	for _, addr := range addrs {
		err := check(addr)
		_, isDown := err.(unreachableError) //nolint:errorlint // if wrapped, it refers to another server
		switch {
		case isDown:
			down = append(down, err)
		case err != nil:
			return nil, err
		default:
			up = append(up, addr)
		}
	}
	for _, err := range down {
		if len(addrs) == 1 {
			return nil, err
		}
		if 2*len(up) <= len(addrs) {
			return nil, fmt.Errorf("%w; no quorum: only %d of %d are reachable", err, len(up), len(addrs))
		}
		s.Warnings = append(s.Warnings, fmt.Sprintf("%v. Continuing with the other %d of %d.", err, len(up), len(addrs)))
	}
	return up, nil
}

// addNodes adds a copy of n to s for each address in up. The node is named name-N, where N is the position of its
// address in all, counted from 1.
func addNodes(s *env.Stack, name string, n env.Node, all, up []string) {
	for i, a := range all {
		if slices.Contains(up, a) {
			n.Name = fmt.Sprintf("%s-%d", name, i+1)
			n.Addr = a
			s.Nodes = append(s.Nodes, n)
		}
	}
}
