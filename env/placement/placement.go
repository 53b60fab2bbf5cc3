// Package placement pins the driver and the servers to disjoint CPUs.
//
// Without pinning, the scheduler dominates small latencies: a PING is five times faster
// while the server happens to share the driver's CPU, and that changes from minute to
// minute.
//
// Nothing here needs privileges or uses them, so that root measures what everybody does.
package placement

import (
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

const (
	// PinEnv is the environment variable that disables pinning when set to "off".
	PinEnv = "LOCKCOST_PIN"
	// placementEnv passes "driver CPUs/server CPUs" to the re-executed process.
	placementEnv = "LOCKCOST_PLACED"
	// unpinned is the value of placementEnv after Unpin.
	unpinned = "all"
)

// Placement is the assignment of CPUs to the driver and the servers.
type Placement struct {
	Pinned  bool   // the driver runs only on Driver, and no server does
	Driver  []int  // CPUs of the driver, ascending
	Servers []int  // CPUs of the servers, ascending; the same as Driver if not Pinned
	Note    string // why the driver is not pinned
}

// Pin returns the CPUs for the servers, or none if the driver is not pinned.
func (p Placement) Pin() []int {
	if !p.Pinned {
		return nil
	}
	return p.Servers
}

// CPUs returns the number of CPUs of the driver and the servers together.
func (p Placement) CPUs() int { return max(len(p.Driver)+len(p.Pin()), runtime.NumCPU()) }

// Environ returns this process's environment without what Enter added, for
// processes that run on other CPUs.
func Environ() []string {
	return slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, placementEnv+"=") })
}

// split divides at least two cpus, of which those with the same coreOf are SMT siblings. The driver gets a quarter of
// the cores, but at least one, and the servers get the rest. They share a core only if there is no other, because a
// driver that polls would slow its sibling down.
func split(cpus []int, coreOf func(cpu int) string) (driver, servers []int) {
	cores := coresOf(cpus, coreOf)
	if len(cores) < 2 {
		return cpus[:1], cpus[1:]
	}
	for _, cpu := range cpus {
		if slices.Index(cores, coreOf(cpu)) < max(1, len(cores)/4) {
			driver = append(driver, cpu)
		} else {
			servers = append(servers, cpu)
		}
	}
	return driver, servers
}

func coresOf(cpus []int, coreOf func(cpu int) string) (cores []string) {
	for _, cpu := range cpus {
		if core := coreOf(cpu); !slices.Contains(cores, core) {
			cores = append(cores, core)
		}
	}
	return cores
}

// ServerCPUs returns how many CPUs the servers have if they are pinned to some. If they are not, the driver takes one.
func ServerCPUs(pinned []int) int { return cmp.Or(len(pinned), max(runtime.NumCPU()-1, 1)) }

// coreOf names the core of a CPU. If Linux does not tell, each CPU is a core of its own.
func coreOf(cpu int) string {
	siblings, _ := os.ReadFile(fmt.Sprintf("/sys/devices/system/cpu/cpu%d/topology/thread_siblings_list", cpu))
	return cmp.Or(string(siblings), strconv.Itoa(cpu))
}

// Enter pins this process to the driver's CPUs. It
// re-executes the program from a pinned thread, so that all runtime threads inherit the
// affinity and GOMAXPROCS matches it.
//
// Call it first in main or TestMain. It returns nil in the re-executed process and when
// pinning is disabled or impossible. After an error the process continues unpinned.
func Enter() error {
	if os.Getenv(PinEnv) == "off" || os.Getenv(placementEnv) != "" {
		return nil
	}
	cpus, err := Allowed()
	if err != nil || len(cpus) < 2 {
		return nil // Current gives the reason
	}
	driver, servers := split(cpus, coreOf)
	if err := execPinned(driver, placementEnv+"="+Format(driver)+"/"+Format(servers)); err != nil {
		return fmt.Errorf("pinning the driver to CPU %s: %w", Format(driver), err)
	}
	return nil
}

// Unpin gives this process all the CPUs that it had before Enter. It does nothing if the process is not pinned.
func Unpin() {
	if p := Current(); p.Pinned && setProcessAffinity(slices.Concat(p.Driver, p.Servers)) {
		_ = os.Setenv(placementEnv, unpinned)
		runtime.SetDefaultGOMAXPROCS()
	}
}

// Current returns the placement that is in effect.
func Current() Placement {
	cpus, err := Allowed()
	if err != nil {
		return Placement{Note: fmt.Sprintf("driver and servers are not pinned: %v", err)}
	}
	p := Placement{Driver: cpus, Servers: slices.Clone(cpus), Note: "driver and servers are not pinned: "}
	driver, rest, _ := strings.Cut(os.Getenv(placementEnv), "/")
	switch servers, err := Parse(rest); {
	case os.Getenv(PinEnv) == "off":
		p.Note += PinEnv + "=off"
	case driver == unpinned:
		p.Note = ""
	case err == nil && driver == Format(cpus):
		p = Placement{Pinned: true, Driver: cpus, Servers: servers}
	case driver != "":
		p.Note += fmt.Sprintf("the affinity changed from CPU %s to %s", driver, Format(cpus))
	case len(cpus) < 2:
		p.Note += "they share the only CPU"
	default:
		p.Note += "no affinity was set at startup"
	}
	return p
}

// Format formats a CPU list as taskset does: 0,2,3.
func Format(cpus []int) string {
	var s []string
	for _, c := range cpus {
		s = append(s, strconv.Itoa(c))
	}
	return strings.Join(s, ",")
}

// Parse is the inverse of Format.
func Parse(s string) ([]int, error) {
	var cpus []int
	for f := range strings.FieldsFuncSeq(s, func(r rune) bool { return r == ',' }) {
		c, err := strconv.Atoi(f)
		if err != nil {
			return nil, err
		}
		cpus = append(cpus, c)
	}
	return cpus, nil
}
