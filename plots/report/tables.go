package report

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
)

const timeLayout = "2006-01-02 15:04 UTC"

// sourcesTable describes what each directory has, and how far it can be trusted.
func (r *Report) sourcesTable() text.Section {
	t := text.Section{
		Title: "Sources",
		Rows:  [][]string{{"No.", "Directory", "Kind", "Started", "Validity", "Machine", "Servers"}},
	}
	for _, s := range r.Sources {
		env := s.environment()
		t.Rows = append(t.Rows, []string{
			fmt.Sprint(s.Number), s.Dir, string(s.Kind), s.StartedAt.UTC().Format(timeLayout), s.Validity,
			machine(env), servers(env),
		})
	}
	return t
}

// machine describes the driver's machine. The servers were on the same machine,
// unless they are the user's own.
func machine(env results.Environment) string {
	parts := []string{env.CPU}
	if env.CPUs > 0 {
		parts = append(parts, fmt.Sprintf("CPUs: %d", env.CPUs))
	}
	if env.MemoryBytes > 0 {
		parts = append(parts, fmt.Sprintf("%d GiB", (env.MemoryBytes+1<<29)>>30))
	}
	parts = append(parts, strings.TrimSpace(env.OS+" "+env.Kernel), env.Virtual, env.Go)
	return text.JoinNonEmpty(", ", parts...)
}

// servers returns the topology. If there is none, it lists each version once.
func servers(env results.Environment) string {
	if env.Topology != "" {
		return env.Topology
	}
	return strings.Join(results.Versions(env.Servers), ", ")
}

// settingsTable shows the servers' settings. Servers with the same settings share a
// row.
func (r *Report) settingsTable() text.Section {
	t := text.Section{Title: "Server settings", Rows: [][]string{{"Server", "Version", "Settings", "In"}}}
	for _, s := range r.Sources {
		for _, server := range s.environment().Servers {
			if len(server.Settings) == 0 {
				continue
			}
			var settings []string
			for _, key := range slices.Sorted(maps.Keys(server.Settings)) {
				settings = append(settings, key+" "+server.Settings[key])
			}
			row := []string{
				string(results.RoleOf(server.Name)), server.Kind + " " + server.Version, strings.Join(settings, ", "),
			}
			number := fmt.Sprint(s.Number)
			i := slices.IndexFunc(t.Rows, func(other []string) bool { return slices.Equal(other[:3], row) })
			if i < 0 {
				t.Rows = append(t.Rows, append(row, number))
			} else if in := &t.Rows[i][3]; !slices.Contains(strings.Split(*in, ", "), number) {
				*in += ", " + number
			}
		}
	}
	return t
}
