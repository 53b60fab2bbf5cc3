package failover

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/env"
	"lockcost/workloads"
)

// For returns the scenarios that apply to any of the paths on a topology.
func For(topology env.Topology, paths []workloads.Path) []Scenario {
	return slices.DeleteFunc(applicable(Catalog(), paths), func(s Scenario) bool { return !s.runsOn(topology) })
}

// Core returns the core scenarios that apply to any of the paths.
func Core(topology env.Topology, paths []workloads.Path) []Scenario {
	return slices.DeleteFunc(For(topology, paths), func(s Scenario) bool { return !s.Core })
}

func applicable(scenarios []Scenario, paths []workloads.Path) (matches []Scenario) {
	for _, s := range scenarios {
		if slices.ContainsFunc(paths, s.applies) {
			matches = append(matches, s)
		}
	}
	return matches
}

// AnyApplies reports whether any of the scenarios applies to a path.
func AnyApplies(scenarios []Scenario, p workloads.Path) bool {
	return slices.ContainsFunc(scenarios, func(s Scenario) bool { return s.applies(p) })
}

// Find returns the scenario called name:variant, or if only the name is given, its variants
// that apply to any of the paths.
func Find(name string, paths []workloads.Path) ([]Scenario, error) {
	var found []Scenario
	var labels, supported []string
	for _, s := range Catalog() {
		if strings.EqualFold(s.Name, name) || strings.EqualFold(s.Label(), name) {
			found = append(found, s)
		}
		labels = append(labels, s.Label())
	}
	if found == nil {
		return nil, fmt.Errorf("unknown scenario %q: the scenarios are %s", name, strings.Join(labels, ", "))
	}
	if matches := applicable(found, paths); matches != nil {
		return matches, nil
	}
	for _, p := range workloads.All() {
		if AnyApplies(found, p) {
			supported = append(supported, p.Name)
		}
	}
	return nil, fmt.Errorf("scenario %s applies only to these paths: %s", name, strings.Join(supported, ", "))
}
