package claims

import "lockcost/results"

// guardExamples covers the claims about what the downstream does.
func guardExamples() map[string][]example {
	paused := func(c trialCount, rejected int, twice, unguarded int64) list[pausedHolders] {
		return list[pausedHolders]{
			{c, "fencing", "before-read", 60, rejected, 60 - rejected, twice},
			{conclusive(3), "fencing", "between-read-and-write", 60, 60, 0, 0},
			{conclusive(3), "fencing", "after-write", 60, 0, 0, 0},
			{conclusive(3), "setnx", "between-read-and-write", 60, 0, 60, unguarded},
		}
	}
	again := func(checked, unchecked, higher int) repeatedCharges {
		return repeatedCharges{chargeCounts{Orders: 20, Duplicates: checked, Higher: 20},
			chargeCounts{Orders: 20, Duplicates: unchecked, Higher: higher}}
	}
	ledger := tokenCounts{Locks: 10}
	repeated := func(duplicate ...bool) (all list[repeatedInsert]) {
		for i, d := range duplicate {
			all = append(all, repeatedInsert{FoundRows: i > 0, First: 1, Repeat: int64(i), Duplicate: d, Plain: true})
		}
		return all
	}
	return map[string][]example{
		"fencing-rejects": {
			{"each", paused(conclusive(3), 60, 0, 60), results.Holds},
			{"all but one", paused(conclusive(3), 59, 0, 60), results.HoldsWithLimit},
			{"one charged twice", paused(conclusive(3), 59, 1, 60), results.DoesNotHold},
			{"nobody overtaken", paused(conclusive(3), 60, 0, 0), results.NotRun},
			{"too few", paused(tooFew(), 60, 0, 60), results.NotRun},
			{"nothing", list[pausedHolders]{}, results.NotRun},
		},
		"fencing-once": {
			{"none", again(0, 0, 20), results.Holds},
			{"one", again(0, 1, 20), results.HoldsWithLimit},
			{"each", again(0, 20, 20), results.DoesNotHold},
			{"not even checked", again(1, 20, 20), results.DoesNotHold},
			{"tokens not higher", again(0, 20, 19), results.NotRun},
		},
		"fencing-source": {
			{"all above", tokenSources{tokenCounts{10, 0, 0, 0}, ledger}, results.Holds},
			{"one repeated, nobody refused", tokenSources{tokenCounts{10, 1, 0, 0}, ledger}, results.HoldsWithLimit},
			{"one lower, nobody refused", tokenSources{tokenCounts{10, 0, 1, 0}, ledger}, results.HoldsWithLimit},
			{"one refused", tokenSources{tokenCounts{10, 1, 0, 1}, ledger}, results.DoesNotHold},
			{"nothing granted again", tokenSources{tokenCounts{}, ledger}, results.NotRun},
		},
		"idempotent-once": {
			{"ran twice, charged once", repeatedJobs{conclusive(6), 1, 0, 0}, results.Holds},
			{"one missing", repeatedJobs{conclusive(6), 36, 0, 1}, results.HoldsWithLimit},
			{"one charged twice", repeatedJobs{conclusive(6), 36, 1, 0}, results.DoesNotHold},
			{"nothing ran twice", repeatedJobs{conclusive(6), 0, 0, 0}, results.NotRun},
			{"too few", repeatedJobs{tooFew(), 12, 0, 0}, results.NotRun},
		},
		"idempotent-odku": {
			{"both", repeated(true, true), results.Holds},
			{"one", repeated(true, false), results.HoldsWithLimit},
			{"none", repeated(false, false), results.DoesNotHold},
			{"nothing", list[repeatedInsert]{}, results.NotRun},
		},
	}
}

// serviceExamples covers the claims about lock services and their set-up.
func serviceExamples() map[string][]example {
	again := ms(800)[0]
	without := func(granted int, again *int64) lostMajority {
		return lostMajority{Service: "etcd", Before: true, Attempts: 4, Granted: granted, LongestNS: 1, RecoveryAttempts: 1,
			RecoveryNS: again}
	}
	losses := func(control, minority, more int) list[redlockLoss] {
		return list[redlockLoss]{
			{"setnx", faultRestart, 1, 10, control, true},
			{"redlock", faultRestart, 2, 10, minority, false},
			{"redlock", faultRestart, 3, 10, more, true},
		}
	}
	names := func(first, second, resolved bool) list[hostName] {
		return list[hostName]{{"Redis 7", false, first, ""}, {"Redis 7", true, resolved, ""},
			{"Valkey 8", false, second, "can't resolve"}}
	}
	return map[string][]example{
		"majority": {
			{"both stop", list[lostMajority]{without(0, &again), without(0, &again)}, results.Holds},
			{"one grants", list[lostMajority]{without(0, &again), without(1, &again)}, results.HoldsWithLimit},
			{"one never comes back", list[lostMajority]{without(0, &again), without(0, nil)}, results.HoldsWithLimit},
			{"both grant", list[lostMajority]{without(1, &again), without(4, &again)}, results.DoesNotHold},
			{"nothing before", list[lostMajority]{{Service: "etcd", Attempts: 4}}, results.NotRun},
			{"nothing asked", list[lostMajority]{{Service: "etcd", Before: true}}, results.NotRun},
			{"nothing asked afterwards", list[lostMajority]{{Service: "etcd", Before: true, Attempts: 4}}, results.NotRun},
			{"nobody", list[lostMajority]{}, results.NotRun},
		},
		"redlock": {
			{"only a majority's loss", losses(10, 0, 1), results.Holds},
			{"a minority's too", losses(10, 1, 10), results.HoldsWithLimit},
			{"nothing", losses(10, 0, 0), results.DoesNotHold},
			{"nothing lost by SETNX", losses(0, 0, 10), results.NotRun},
			{"none", list[redlockLoss]{}, results.NotRun},
		},
		"sentinel-hostname": {
			{"every version", names(true, true, true), results.Holds},
			{"one version", names(false, true, true), results.HoldsWithLimit},
			{"no version", names(false, false, true), results.DoesNotHold},
			{"not with the setting either", names(false, false, false), results.NotRun},
			{"none", list[hostName]{}, results.NotRun},
		},
	}
}
