package service

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// startup records the processes that exit before their instance is ready. It cannot tell a worker that has crashed from
// a migration that has finished, so it only helps to explain an error.
type startup struct {
	over atomic.Bool // the instance is ready

	mu     sync.Mutex
	exited []string // the command lines of the last few
}

// watch samples the processes of a start command until it has exited or the startup is over. It begins with short
// intervals, because most crashes come early, and then slows down, because each sample reads all of /proc.
func (s *startup) watch(p *process) {
	const minInterval, maxInterval, limit = 20 * time.Millisecond, 500 * time.Millisecond, 5
	var seen parts
	for interval := minInterval; !s.over.Load() && p.running(); interval = min(2*interval, maxInterval) {
		time.Sleep(interval)
		now := p.parts() // first, or a process that exits meanwhile would be forgotten
		s.mu.Lock()
		s.exited = slices.Compact(append(s.exited, seen.exited()...))
		s.exited = s.exited[max(0, len(s.exited)-limit):]
		s.mu.Unlock()
		seen = now
	}
}

// ExplainNoWork is like Explain for an instance that runs but does no work. It also lists the processes that were seen
// to exit while the instance was starting.
func (in *Instance) ExplainNoWork(message string, err error) error {
	explained := in.explain(message, err)
	if in.startup == nil {
		return explained
	}
	in.startup.mu.Lock()
	defer in.startup.mu.Unlock()
	if exited := in.startup.exited; len(exited) > 0 {
		explained.addOutput(fmt.Sprintf("These processes have exited while instance %s was starting. Is one of them its "+
			"worker?\n%s", in.Name, Indent(strings.Join(exited, "\n"))))
	}
	return explained
}
