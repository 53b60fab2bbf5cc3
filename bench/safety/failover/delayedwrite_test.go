package failover

import (
	"testing"

	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/workloads"
)

// No lease can stop a write that is already in flight, and every guard can.
func TestDelayedWrite_EveryPath(t *testing.T) {
	envtest.Long(t)
	var all []trialSpec
	for _, label := range []string{
		"setnx:guard=claim", "watchdog:notify=yes", "idempotent:key=marker", "fencing:token=ledger", "fencing:token=etcd",
		"etcd:guard=token", "zookeeper:guard=token",
	} {
		all = append(all, trialSpec{"delayed-write", label})
	}
	for _, path := range workloads.All() {
		if !path.Synced() { // the installed Redis may lack WAITAOF
			all = append(all, trialSpec{"delayed-write", path.Name})
		}
	}
	for _, service := range workloads.Services() {
		requireServer(t, service.Path)
	}
	for w, o := range runTrials(t, all...) {
		t.Run(w.path, func(t *testing.T) {
			path := findPath(t, w.path)
			o.expect(t, events{
				results.RecordedTwice: !path.Guarded(),
				results.ChargedTwice:  !path.Guard().HoldsTransaction, // its row lock lasts as long as the connection
				results.LostCharge:    none,
			})
		})
	}
}

func TestDelayedWrite_WaitAOF(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	for _, v := range processtest.Versions() {
		if v == processtest.Installed {
			continue
		}
		common := newSharedWith(t, process.Provider{RedisServer: v.Program(t)})
		o, err := runCell(t, trialSpec{"delayed-write", "waitaof"}.cell(t), common)
		if err != nil {
			t.Fatal(err)
		}
		o.expect(t, lateCharge)
		return // one version is enough
	}
}
