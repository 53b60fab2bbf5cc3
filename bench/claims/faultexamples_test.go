package claims

import (
	"time"

	"lockcost/results"
)

// ms converts milliseconds to nanoseconds.
func ms(all ...float64) (ns []int64) {
	for _, m := range all {
		ns = append(ns, int64(m*float64(time.Millisecond)))
	}
	return ns
}

// faultExamples covers the claims about failovers and replicas.
func faultExamples() map[string][]example {
	promoted := func(ns ...float64) list[promotion] {
		return list[promotion]{
			{conclusive(3), int64(500 * time.Millisecond), ms(800, 810, 820), ms(1700, 1700, 1700)},
			{conclusive(len(ns)), int64(statedDownAfter), ms(ns...), ms(ns...)},
		}
	}
	lossOf := func(c trialCount, refusal []int64, grants ...int64) list[missingReplica] {
		return list[missingReplica]{{conclusive(3), "killed", ms(6, 6, 6), []int64{0, 0, 0}}, {c, "stopped", refusal, grants}}
	}
	back := func(c trialCount, twice int, grants ...float64) afterFailover {
		return afterFailover{One: promotedWait{trialCount: c, FirstGrantNS: ms(grants...), DoubleGrantTrials: twice},
			Two: promotedWait{trialCount: conclusive(3), FirstGrantNS: ms(900)}}
	}
	return map[string][]example{
		"async-loss": {
			{"each", lostLocks{conclusive(6), 6, 36, 6, 36}, results.Holds},
			{"all but one", lostLocks{conclusive(6), 6, 36, 5, 30}, results.HoldsWithLimit},
			{"one", lostLocks{conclusive(6), 6, 36, 1, 2}, results.HoldsWithLimit},
			{"none", lostLocks{conclusive(6), 0, 0, 0, 0}, results.DoesNotHold},
			{"too few", lostLocks{tooFew(), 2, 6, 2, 6}, results.NotRun},
		},
		"wait-residual": {
			{"one", lostLocks{conclusive(6), 1, 3, 1, 3}, results.Holds},
			{"lost without a double grant", lostLocks{conclusive(6), 3, 9, 0, 0}, results.HoldsWithLimit},
			{"none", lostLocks{conclusive(6), 0, 0, 0, 0}, results.DoesNotHold},
			{"too few", lostLocks{tooFew(), 2, 6, 2, 6}, results.NotRun},
		},
		"promote-time": {
			{"within", promoted(6500, 8000, 9500), results.Holds},
			{"just below", promoted(6499, 8000, 8000), results.HoldsWithLimit},
			{"just above", promoted(8000, 8000, 9501), results.HoldsWithLimit},
			{"all before", promoted(5300, 5300, 5400), results.DoesNotHold},
			{"all after", promoted(12000, 12000, 12000), results.DoesNotHold},
			{"too few", promoted(8000, 8000), results.NotRun},
			{"another down-after", promoted(8000)[:1], results.NotRun},
		},
		"wait-crash": {
			{"none granted, none left", crashedWaits{conclusive(5), 40, 0, 0, 0}, results.Holds},
			{"one left", crashedWaits{conclusive(5), 40, 0, 1, 1}, results.HoldsWithLimit},
			{"one granted", crashedWaits{conclusive(5), 40, 1, 0, 0}, results.DoesNotHold},
			{"few were waiting", crashedWaits{conclusive(5), 9, 0, 0, 0}, results.NotRun},
			{"too few", crashedWaits{tooFew(), 40, 0, 0, 0}, results.NotRun},
		},
		"wait-after-failover": {
			{"soon", back(conclusive(3), 0, 1000, 1000, 1000), results.Holds},
			{"just within", back(conclusive(3), 0, 1000, 3000, 9000), results.Holds},
			{"late", back(conclusive(3), 0, 3001, 3001, 12000), results.HoldsWithLimit},
			{"in one trial nothing", back(conclusive(3), 0, 900, 900), results.HoldsWithLimit},
			{"never", back(conclusive(3), 0), results.HoldsWithLimit},
			{"twice", back(conclusive(3), 1, 900, 900, 900), results.DoesNotHold},
			{"too few", back(tooFew(), 0, 900, 900), results.NotRun},
		},
		"min-replicas": {
			{"at once", lossOf(conclusive(3), ms(10, 50, 100), 0, 1, 3), results.Holds},
			{"a little later", lossOf(conclusive(3), ms(10, 50, 101), 0, 1, 4), results.HoldsWithLimit},
			{"in one trial not", lossOf(conclusive(3), ms(10, 50), 0, 1), results.HoldsWithLimit},
			{"never", list[missingReplica]{{conclusive(3), "killed", nil, nil}, {conclusive(3), "stopped", ms(10), []int64{0}}},
				results.DoesNotHold},
			{"too few", lossOf(tooFew(), ms(10, 50), 0, 1), results.NotRun},
			{"nothing", list[missingReplica]{}, results.NotRun},
		},
		"min-replicas-promoted": {
			{"nothing granted", promotedAlone{promotedGrants{conclusive(4), []int64{0, 0, 0, 0}},
				promotedGrants{conclusive(4), []int64{20, 20, 20, 20}}}, results.Holds},
			{"some", promotedAlone{promotedGrants{conclusive(4), []int64{0, 0, 0, 39}},
				promotedGrants{conclusive(4), []int64{20, 20, 20, 20}}}, results.HoldsWithLimit},
			{"half", promotedAlone{promotedGrants{conclusive(4), []int64{0, 0, 0, 40}},
				promotedGrants{conclusive(4), []int64{20, 20, 20, 20}}}, results.DoesNotHold},
			{"none without either", promotedAlone{promotedGrants{conclusive(4), []int64{0}},
				promotedGrants{conclusive(4), []int64{0}}}, results.NotRun},
			{"too few", promotedAlone{promotedGrants{tooFew(), []int64{0}}, promotedGrants{conclusive(4), []int64{20}}},
				results.NotRun},
			{"too few without", promotedAlone{promotedGrants{conclusive(4), []int64{0}}, promotedGrants{tooFew(), []int64{20}}},
				results.NotRun},
		},
		"reconnect": {
			{"once a connection", failoverErrors{trialCount: conclusive(4), Clients: 8, Pool: 100, Failed: 100, Recovered: 8},
				results.Holds},
			{"more than once", failoverErrors{trialCount: conclusive(4), Clients: 8, Pool: 100, Failed: 101, Recovered: 8},
				results.HoldsWithLimit},
			{"again", failoverErrors{trialCount: conclusive(4), Clients: 8, Pool: 100, Failed: 50, Later: 1, Recovered: 8},
				results.DoesNotHold},
			{"a timeout later", failoverErrors{trialCount: conclusive(4), Clients: 8, Pool: 100, Failed: 50, LaterOther: 1,
				Recovered: 8}, results.Holds},
			{"one did not recover", failoverErrors{trialCount: conclusive(4), Clients: 8, Pool: 100, Failed: 50, Recovered: 7},
				results.DoesNotHold},
			{"no error", failoverErrors{trialCount: conclusive(4), Clients: 8, Pool: 100, Recovered: 8}, results.NotRun},
			{"too few", failoverErrors{trialCount: tooFew(), Clients: 4, Pool: 100, Failed: 50, Recovered: 4}, results.NotRun},
		},
		"watchdog-silent": {
			{"silent", renewedLocks{watchdogResult{10, 10, 0, nil}, watchdogResult{10, 10, 10, ms(1800)}, 20}, results.Holds},
			{"one without an answer", renewedLocks{watchdogResult{10, 9, 0, nil}, watchdogResult{10, 10, 10, ms(1800)}, 20},
				results.HoldsWithLimit},
			{"missed notification", renewedLocks{watchdogResult{10, 10, 0, nil}, watchdogResult{10, 10, 9, ms(1800)}, 20},
				results.HoldsWithLimit},
			{"notified", renewedLocks{watchdogResult{10, 10, 1, ms(1800)}, watchdogResult{10, 10, 10, ms(1800)}, 20},
				results.DoesNotHold},
			{"not lost", renewedLocks{watchdogResult{10, 0, 0, nil}, watchdogResult{10, 0, 0, nil}, 19}, results.NotRun},
			{"no renewal", renewedLocks{watchdogResult{10, 0, 0, nil}, watchdogResult{10, 0, 0, nil}, 20}, results.NotRun},
		},
	}
}
