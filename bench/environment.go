package bench

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/shirou/gopsutil/v4/cpu"
	"github.com/shirou/gopsutil/v4/host"
	"github.com/shirou/gopsutil/v4/mem"

	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/timer"
	"lockcost/results"
)

// Describe records the machine, the servers and their settings, and any caveats about the
// measurement.
func Describe(ctx context.Context, stack *env.Stack) (results.Environment, error) {
	e := results.Environment{
		OS: runtime.GOOS, Arch: runtime.GOARCH, Go: runtime.Version(), Lockcost: Revision(),
		ClockSource: firstLine("/sys/devices/system/clocksource/clocksource0/current_clocksource", "unknown"),
	}
	describeMachine(ctx, &e)
	layout := placement.Current()
	e.Placement = results.Placement{
		Pinned: layout.Pinned, HighPriority: layout.HighPriority,
		DriverCPUs: layout.Driver, ServerCPUs: stack.Pinned, Note: layout.Note,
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
	if e.ClusterShards = len(stack.Redis.Shards); e.ClusterShards > 0 {
		e.Topology = "Cluster of " + e.Topology
	}
	for command, reason := range stack.Redis.Unavailable {
		e.Unavailable = append(e.Unavailable, results.UnavailableCommand{Command: string(command), Reason: string(reason)})
	}
	slices.SortFunc(e.Unavailable, func(a, b results.UnavailableCommand) int { return cmp.Compare(a.Command, b.Command) })
	e.Notes = notes(stack, layout)
	return e, nil
}

// describeMachine leaves fields empty if the OS does not report them.
func describeMachine(ctx context.Context, e *results.Environment) {
	e.CPUs, _ = cpu.CountsWithContext(ctx, true) // regardless of CPU affinity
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

// Revision returns the commit that this program was built from, or "unknown".
func Revision() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	revision, modified := info.Main.Version, ""
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			revision = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = "+modified"
		}
	}
	return revision + modified
}

// topology describes the servers in one line, for the subtitles of figures.
func topology(servers []env.Server) string {
	count := map[string]int{}
	var order []string
	for _, s := range servers {
		role := results.RoleOf(s.Name)
		version, _, _ := strings.Cut(s.Version, " ") // MariaDB adds its origin after a space
		version = cmp.Or(version, "(version unknown)")
		switch role {
		case "primary", "ledger":
			role = s.Kind + " " + version + " " + role
		case "redlock":
			role = "independent " + s.Kind + " " + version
		case "replica", "sentinel":
		default:
			role = s.Kind + " " + version
		}
		if count[role] == 0 {
			order = append(order, role)
		}
		count[role]++
	}
	parts := make([]string, len(order))
	for i, role := range order {
		parts[i] = role
		switch n := count[role]; {
		case role == "replica" || role == "sentinel":
			parts[i] = fmt.Sprintf("%d %s", n, role)
			if n > 1 {
				parts[i] += "s"
			}
		case n > 1: // of the same version
			parts[i] = fmt.Sprintf("%d × %s", n, role)
		}
	}
	return strings.Join(parts, ", ")
}

func notes(stack *env.Stack, layout placement.Placement) []string {
	notes := slices.Concat(stack.Warnings, stack.Notes)
	if !stack.Owned {
		notes = append(notes, "The servers were not started by lockcost, so they may have had other load.")
	}
	if stack.Redis.TLS != nil {
		notes = append(notes, "Redis was reached over TLS, which is included in every latency.")
	}
	if layout.Pinned && stack.SharesDriverCPUs() {
		notes = append(notes, "Placement: local servers share the driver's CPUs, so latencies include its wake-up time; "+
			"pin them (taskset, cpuset), or let lockcost start them.")
	}
	if layout.Note != "" {
		notes = append(notes, "Placement: "+layout.Note+".")
	}
	if !timer.HighResolution {
		notes = append(notes, "This system has no sub-millisecond timer: expect driver lag and invalid runs.")
	}
	return notes
}
