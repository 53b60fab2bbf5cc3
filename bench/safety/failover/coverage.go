package failover

import (
	"slices"

	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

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
