package failover

import (
	"fmt"
	"slices"
	"strings"

	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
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
		if s.Name == name || s.Label() == name {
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

// coverage returns the scenarios that test a path against each fault class.
func (p Plan) coverage(path workloads.Path) map[results.FaultClass]results.Coverage {
	scenarios := Core(p.Topology, []workloads.Path{path})
	all := map[results.FaultClass]results.Coverage{}
	for _, class := range results.FaultClasses {
		c := results.Coverage{NotApplicable: p.notApplicable(class, path.Service())}
		for _, s := range scenarios {
			if s = p.cell(s, path).scenario; s.Class == class {
				c.Scenarios = append(c.Scenarios, s.Label())
			}
		}
		all[class] = c
	}
	return all
}

// notApplicable returns why a class of faults cannot happen to a lock service, or
// "" if it can. The lack of a scenario is no such reason: that is "not tested".
func (p Plan) notApplicable(class results.FaultClass, service *lock.Service) string {
	is := func(classes ...results.FaultClass) bool { return slices.Contains(classes, class) }
	replicated := is(results.ClassCrash, results.ClassIsolation, results.ClassPlannedFailover, results.ClassDoubleCrash)
	switch {
	case service == nil && (replicated || is(results.ClassRestart, results.ClassEviction)):
		return "there is no lock service"
	case is(results.ClassEviction) && !slices.Contains(redisServices, service):
		return "only Redis evicts keys"
	case is(results.ClassPlannedFailover) && service == workloads.RedlockNodes:
		return "Redlock has no primary"
	case is(results.ClassDoubleCrash) && service == workloads.Redis && p.Replicas < 2:
		return "with one replica, no server would be left"
	case replicated && slices.Contains(singleServers, service):
		return "there is one server and no replica"
	}
	return ""
}
