package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// set is a set that is safe for concurrent use.
type set[T cmp.Ordered] struct {
	mu      sync.Mutex
	members map[T]bool
}

func (s *set[T]) add(member T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.members == nil {
		s.members = map[T]bool{}
	}
	s.members[member] = true
}

func (s *set[T]) sorted() []T {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.members))
}

// failedCalls is the httpsproxy.Reporter of all networks.
type failedCalls struct{ refused, distrusted set[string] }

func (f *failedCalls) Refused(host string)    { f.refused.add(host) }
func (f *failedCalls) Distrusted(host string) { f.distrusted.add(host) }

// RefusedHosts returns the hosts that the service has tried to call, and that are neither the provider nor a stub.
func (s *Deployment) RefusedHosts() []string { return s.failedCalls.refused.sorted() }

// CallProblems returns sentences about the calls that lockcost could not answer, to be appended to an error message.
// It returns "" if there were none.
func (s *Deployment) CallProblems() (sentences string) {
	if problems := s.Gateway.Problems(); problems != nil {
		sentences += ". Note that " + strings.Join(problems, ", and ") + "; see --stub"
	}
	if refused := s.RefusedHosts(); refused != nil {
		sentences += ". Calls to " + strings.Join(refused, ", ") + " were refused; give a --stub for a provider, and " +
			"download what the service needs in --setup. If a host may get repeated calls, " + allowAdvice
	}
	if distrusted := s.failedCalls.distrusted.sorted(); distrusted != nil {
		sentences += ". A client did not trust lockcost's certificate for " + strings.Join(distrusted, ", ") +
			"; keep the values of $JAVA_TOOL_OPTIONS, $NODE_OPTIONS, $PHP_INI_SCAN_DIR, $PYTHONPATH and $RUBYOPT, or have " +
			"it trust $SSL_CERT_FILE, as with Stripe::setCABundlePath in PHP"
	}
	if direct := s.DirectCalls(); len(direct) > 0 {
		sentences += ". Note that " + describeBypass(direct)
	}
	for _, port := range s.localPorts.sorted() {
		sentences += fmt.Sprintf(". The service was connected to port %d on this machine, which is not lockcost's", port)
	}
	return sentences
}
