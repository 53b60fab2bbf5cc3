// Package placement divides the CPUs between the driver and the servers, and
// moves the driver to its own.
//
// The scheduler's choice of CPUs decides the smallest time that we can measure.
// A PING takes only a fifth of the time if the server happens to run on the
// driver's CPU, and this changes from minute to minute. So the driver and the
// servers get different CPUs if there are at least two.
package placement

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

const (
	// PinEnv is the environment variable that disables placement if it is
	// "off".
	PinEnv = "LOCKCOST_PIN"
	// placementEnv is the environment variable that carries the division to the
	// second execution: the driver's CPUs, a slash, the servers' CPUs. If it is
	// set, this is the second execution.
	placementEnv = "LOCKCOST_PLACED"
)

// Placement says where the driver and the servers should run.
type Placement struct {
	Pinned bool // the driver runs only on Driver, and no server does
	// HighPriority tells whether the driver's threads have priority over all
	// ordinary threads on its CPUs (nice -20). The servers never have it.
	HighPriority bool
	Driver       []int  // CPUs of the driver, ascending
	Servers      []int  // CPUs of the servers, ascending; the same as Driver if not Pinned
	Note         string // what is not pinned, and why; "" if everything is
}

// Pin returns the CPUs for the servers, or none if the driver is not pinned.
func (p Placement) Pin() []int {
	if !p.Pinned {
		return nil
	}
	return p.Servers
}

// Policy is a thread's priority over others on its CPUs.
type Policy int

// The policies (sched(7)).
const (
	Normal       Policy = iota // SCHED_OTHER
	HighPriority               // SCHED_OTHER at the highest priority, nice -20; needs root or CAP_SYS_NICE
	Realtime                   // SCHED_RR: before all of those, but not for long; needs the same rights
	Idle                       // SCHED_IDLE: runs only while no other thread wants the CPU
)

// Environ returns this process's environment without what Enter added, for
// processes that run on other CPUs.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, placementEnv+"=") })
}

// Split divides cpus: the driver gets a quarter, but at least one, and the
// servers get the rest. If there is only one CPU, both use it.
func Split(cpus []int) (driver, servers []int) {
	cpus = slices.Sorted(slices.Values(cpus))
	if len(cpus) < 2 {
		return cpus, slices.Clone(cpus)
	}
	n := max(1, len(cpus)/4)
	return cpus[:n:n], cpus[n:]
}

// Enter pins this process to the driver's CPUs. It executes the program again,
// with the same arguments, from a thread that is already pinned. So all threads
// of Go's runtime inherit the CPUs, and GOMAXPROCS fits them. If permitted, it
// also gives the driver priority there.
//
// Call it first in main or TestMain, before you open files or start goroutines.
// It returns nil in the second execution, and if there is nothing to do: one
// CPU, LOCKCOST_PIN=off, or a system that cannot pin. After an error the
// process continues unpinned.
func Enter() error {
	if disabled() || os.Getenv(placementEnv) != "" {
		return nil
	}
	cpus, err := Allowed()
	if err != nil || len(cpus) < 2 {
		return nil // Current gives the reason
	}
	driver, servers := Split(cpus)
	if err := execPinned(driver, placementEnv+"="+Format(driver)+"/"+Format(servers)); err != nil {
		return fmt.Errorf("confining the driver to CPU %s: %w", Format(driver), err)
	}
	return nil
}

// Current tells where this process runs, and where its servers should run.
func Current() Placement {
	cpus, err := Allowed()
	if err != nil {
		return Placement{Note: fmt.Sprintf("driver and servers are not pinned: %v", err)}
	}
	p := Placement{Driver: cpus, Servers: slices.Clone(cpus)}
	driver, servers, placed := parsePlacement(os.Getenv(placementEnv))
	switch {
	case disabled():
		p.Note = "driver and servers are not pinned: " + PinEnv + "=off"
	case placed && slices.Equal(driver, cpus):
		p = Placement{Pinned: true, Driver: driver, Servers: servers, HighPriority: hasHighPriority()}
		if !p.HighPriority {
			p.Note = "the driver has no priority on its CPUs, which needs root or CAP_SYS_NICE: the kernel's own work may delay it for milliseconds"
		}
		return p
	case placed:
		p.Note = fmt.Sprintf("driver and servers are not pinned: the driver was placed on CPU %s and is now on %s",
			Format(driver), Format(cpus))
	case len(cpus) < 2:
		p.Note = "driver and servers are not pinned: they share the only CPU"
	default:
		p.Note = "driver and servers are not pinned: the process was not placed when it started"
	}
	return p
}

func disabled() bool { return os.Getenv(PinEnv) == "off" }

// Format writes CPU numbers for taskset: 0,2,3. No CPUs give "".
func Format(cpus []int) string {
	var s []string
	for _, c := range cpus {
		s = append(s, strconv.Itoa(c))
	}
	return strings.Join(s, ",")
}

// Parse reads what Format writes.
func Parse(s string) ([]int, error) {
	var cpus []int
	if s == "" {
		return nil, nil
	}
	for f := range strings.SplitSeq(s, ",") {
		c, err := strconv.Atoi(f)
		if err != nil {
			return nil, err
		}
		cpus = append(cpus, c)
	}
	return cpus, nil
}

func parsePlacement(s string) (driver, servers []int, ok bool) {
	d, r, found := strings.Cut(s, "/")
	if !found {
		return nil, nil, false
	}
	driver, err := Parse(d)
	if err != nil {
		return nil, nil, false
	}
	servers, err = Parse(r)
	return driver, servers, err == nil
}
