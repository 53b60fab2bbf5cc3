package workloads

import (
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"lockcost/workloads/clients"
)

// Clients keeps the adapters of lock libraries running across sessions, because a JVM is slow to warm up. An
// adapter is the process through which lockcost calls a library (see package clients).
type Clients struct {
	mu      sync.Mutex
	running map[string]*clients.Adapter
	scratch atomic.Int64 // number of scratch keys
}

// ScratchKey returns a new key for an unmeasured operation. Namespace.Close removes it.
func (c *Clients) ScratchKey(prefix string) string { return scratchKey(prefix, c.scratch.Add(1)-1) }

// scratchKey returns the i-th key for unmeasured operations. It includes the process ID, because several drivers
// may share a prefix.
func scratchKey(prefix string, i int64) string {
	return fmt.Sprintf("%stmp:%d:%d", prefix, os.Getpid(), i)
}

func (c *Clients) getOrStart(name string, start func() (*clients.Adapter, error)) (*clients.Adapter, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.running[name]; a != nil {
		return a, a.Err()
	}
	a, err := start()
	if err != nil {
		return nil, err
	}
	if c.running == nil {
		c.running = map[string]*clients.Adapter{}
	}
	c.running[name] = a
	return a, nil
}

// Close stops the adapters.
func (c *Clients) Close() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	var g errgroup.Group // stop them in parallel, because a JVM takes seconds to exit
	for _, a := range c.running {
		g.Go(a.Close)
	}
	return g.Wait()
}
