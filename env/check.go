package env

import (
	"errors"
	"fmt"
	"time"
)

// Limits that keep a stack within one machine.
const (
	MaxReplicas     = 16
	MaxSentinels    = 15
	MaxRedlockNodes = 9
)

// minSession is the lowest Spec.MinSession that a busy machine can keep alive.
const minSession = 400 * time.Millisecond

// Check returns an error if no stack can satisfy s.
func (s Spec) Check() error {
	if s.Replicas < 0 || s.Replicas > MaxReplicas || s.Sentinels < 0 || s.Sentinels > MaxSentinels {
		return fmt.Errorf("cannot start %d replicas and %d Sentinels: at most %d and %d",
			s.Replicas, s.Sentinels, MaxReplicas, MaxSentinels)
	}
	if s.RedlockNodes < 0 || s.RedlockNodes > MaxRedlockNodes {
		return fmt.Errorf("cannot start %d Redlock nodes: at most %d", s.RedlockNodes, MaxRedlockNodes)
	}
	for service, n := range s.Services {
		if err := service.CheckCount(n); err != nil {
			return err
		}
	}
	switch t := s.Topology; t {
	case "", TopologySentinel, TopologyCluster:
	default:
		return fmt.Errorf("unknown topology %q: want %s or %s", t, TopologySentinel, TopologyCluster)
	}
	switch d := s.Durability; d {
	case "", Relaxed, Strict:
	default:
		return fmt.Errorf("unknown durability %q: want %s or %s", d, Relaxed, Strict)
	}
	if session := s.MinSession; session != 0 && session < minSession {
		return fmt.Errorf("session timeout %v is too short: want at least %v", session, minSession)
	}
	if s.LedgerReplica && (!s.Ledger || s.LedgerService != nil) {
		return errors.New("only a MySQL or MariaDB ledger can have a replica")
	}
	if s.Delays && s.Network {
		return errors.New("added RTTs and network faults are mutually exclusive")
	}
	return nil
}

// CheckCount checks that a stack can have n servers of the service.
func (s *Service) CheckCount(n int) error {
	switch {
	case n == 0 || n > 0 && n <= s.MaxNodes && n%2 == 1:
		return nil
	case n > 0 && n <= s.MaxNodes:
		return fmt.Errorf("cannot start %d %s nodes: an even number adds no fault tolerance; use %d or %d",
			n, s.Title, n-1, n+1)
	}
	return fmt.Errorf("cannot start %d %s nodes: want an odd number, at most %d", n, s.Title, s.MaxNodes)
}
