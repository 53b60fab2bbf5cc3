package experiment

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/host"
	"github.com/shirou/gopsutil/v4/mem"

	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/timer"
	"lockcost/results"
	"lockcost/results/units"
)

// Describe records the machine, the servers and their settings, and any caveats about the
// measurement.
func Describe(ctx context.Context, stack *env.Stack) (results.Environment, error) {
	e := results.Environment{
		OS: runtime.GOOS, Arch: runtime.GOARCH, Go: runtime.Version(), Lockcost: Build(),
		ClockSource: firstLine("/sys/devices/system/clocksource/clocksource0/current_clocksource", "unknown"),
	}
	describeMachine(ctx, &e)
	layout := placement.Current()
	e.Placement = results.Placement{
		Pinned: layout.Pinned, DriverCPUs: layout.Driver, ServerCPUs: stack.Pinned, Note: layout.Note,
	}
	servers, err := env.Inspect(ctx, stack)
	if err != nil {
		return e, fmt.Errorf("inspecting the servers: %w", err)
	}
	for _, s := range servers {
		e.Servers = append(e.Servers, results.Server{
			Name: s.Name, Kind: s.Kind, Version: s.Version, Address: s.Address, Settings: s.Settings,
		})
	}
	e.Topology = topology(servers)
	e.ClusterShards = len(stack.Redis.Shards)
	if e.ClusterShards > 0 {
		e.Topology = "Cluster of " + e.Topology
	}
	if c := stack.Redis.TLS; c != nil {
		e.TLS = "TLS"
		if c.ServerName != "" {
			e.TLS += " to " + c.ServerName
		}
		if c.InsecureSkipVerify {
			e.TLS += ", certificates not verified"
		}
	}
	for command, reason := range stack.Redis.Unavailable {
		e.Unavailable = append(e.Unavailable, results.UnavailableCommand{Command: string(command), Reason: string(reason)})
	}
	slices.SortFunc(e.Unavailable, func(a, b results.UnavailableCommand) int { return cmp.Compare(a.Command, b.Command) })
	e.Notes = notes(stack, layout)
	return e, nil
}

// describeMachine fills in the CPU, kernel, memory and hypervisor. It leaves a field empty if the OS does not
// report it.
func describeMachine(ctx context.Context, e *results.Environment) {
	e.CPUs = placement.Current().CPUs()
	e.Kernel, _ = host.KernelVersionWithContext(ctx)
	if memory, err := mem.VirtualMemoryWithContext(ctx); err == nil {
		e.MemoryBytes = int64(memory.Total)
	}
	if all, err := cpu.InfoWithContext(ctx); err == nil && len(all) > 0 {
		e.CPU = all[0].ModelName
		if slices.Contains(all[0].Flags, "hypervisor") {
			e.Virtual = firstLine("/sys/class/dmi/id/sys_vendor", "a hypervisor")
		}
	}
}

func firstLine(path, fallback string) string {
	data, err := os.ReadFile(path)
	line, _, _ := strings.Cut(strings.TrimSpace(string(data)), "\n")
	if err != nil || line == "" {
		return fallback
	}
	return line
}

// topology describes the servers in one line, for the subtitles of figures.
func topology(servers []env.Server) string {
	type group struct {
		label string
		noun  bool // the label is a noun that takes a plural, as in "2 replicas"
	}
	count := map[group]int{}
	var groups []group
	for _, s := range servers {
		version, _, _ := strings.Cut(s.Version, " ") // MariaDB adds its origin after a space
		g := group{label: s.Kind + " " + cmp.Or(version, "(version unknown)")}
		switch role := results.RoleOf(s.Name); role {
		case results.RolePrimary, results.RoleLedger:
			g.label += " " + string(role)
			if s.Name == env.LedgerReplicaName {
				g.label += " replica"
			}
		case results.RoleRedlock:
			g.label = "independent " + g.label
		case results.RoleReplica, results.RoleSentinel:
			g = group{label: string(role), noun: true}
		}
		count[g]++
		if count[g] == 1 {
			groups = append(groups, g)
		}
	}
	parts := make([]string, len(groups))
	for i, g := range groups {
		parts[i] = g.label
		if g.noun {
			parts[i] = units.Count(count[g], g.label)
		} else if count[g] > 1 {
			parts[i] = fmt.Sprintf("%d × %s", count[g], g.label)
		}
	}
	return strings.Join(parts, ", ")
}

func notes(stack *env.Stack, layout placement.Placement) []string {
	notes := slices.Concat(stack.Warnings, stack.Notes)
	if !stack.Owned {
		notes = append(notes, "The servers were not started by lockcost, so they may have had other load.")
	}
	if layout.Pinned && stack.SharesDriverCPUs() {
		notes = append(notes, "Placement: local servers share the driver's CPUs, so latencies include its wake-up time; "+
			"pin them (taskset, cpuset), or let lockcost start them.")
	}
	if layout.Note != "" {
		notes = append(notes, "Placement: "+layout.Note+".")
	}
	if !timer.HighResolution {
		notes = append(notes, "This system has no sub-millisecond timer, so the driver can lag, "+
			"and the RTTs that it injects can be 1 ms too long.")
	}
	return notes
}
