package failover

import (
	"slices"

	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// coverage returns the scenarios that test a path against each fault class.
func coverage(topology env.Topology, path workloads.Path) map[results.FaultClass]results.Coverage {
	scenarios := Core(topology, []workloads.Path{path})
	all := map[results.FaultClass]results.Coverage{}
	for _, class := range results.FaultClasses {
		c := results.Coverage{NotApplicable: notApplicable(class, path.Service())}
		for _, s := range scenarios {
			if s.Class == class {
				c.Scenarios = append(c.Scenarios, s.Label())
			}
		}
		all[class] = c
	}
	return all
}

// notApplicable returns why a class of faults cannot happen to a lock service, or
// "" if it can. The lack of a scenario is no such reason: that is "not tested".
func notApplicable(class results.FaultClass, service *lock.Service) string {
	is := func(classes ...results.FaultClass) bool { return slices.Contains(classes, class) }
	switch {
	case is(results.ClassPartition, results.ClassPausedHolder, results.ClassDelayedWrite):
		return ""
	case service == nil:
		return "there is no lock service"
	case is(results.ClassEviction) && !slices.Contains(redisServices, service):
		return "only Redis evicts keys"
	case is(results.ClassPlannedFailover) && service == workloads.RedlockNodes:
		return "Redlock has no primary"
	case is(results.ClassCrash, results.ClassDoubleCrash, results.ClassPlannedFailover) &&
		slices.Contains(singleServers, service):
		return "there is one server and no replica, so a crash is a restart"
	}
	return ""
}
