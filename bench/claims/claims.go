// Package claims tests common statements about Redis locks on real servers.
//
// A Claim pairs an experiment, which returns a measurement, with a judgment. The judgment
// is a pure function of the measurement and the machine, so it can be tested without
// servers and repeated from a record. A claim whose experiment fails or yields too little
// data is "not run": it never holds for lack of evidence.
//
// Claims run sequentially, because many of them measure latency.
package claims

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"lockcost/results"
)

// Catalog returns all claims, in the order in which they are tested.
func Catalog() []Claim {
	return []Claim{
		asyncLoss, promoteTime, reconnect, watchdogSilent,
		replicationWindow, waitCrash, waitResidual, waitAfterFailover,
		waitShort, waitOtherConnection, waitCluster, bareDelete,
		minReplicas, minReplicasPromoted, sentinelHostname,
		waitCost, waitLatency, waitSharedConnection, zookeeperCost, p99At1000,
		fencingRejects, fencingOnce, fencingSource, idempotentOnce, idempotentODKU,
		majority, redlock,
	}
}

// Claim is a statement and the experiment that tests it.
type Claim struct {
	ID        string
	Statement string
	Method    string // what the experiment does
	Needs     []Need
	Estimate  time.Duration // roughly, on a machine with two CPUs

	experiment experiment
}

// Need is a prerequisite of an experiment.
type Need string

const (
	OneReplica   Need = "Redis with a replica"
	TwoReplicas  Need = "Redis with two replicas"
	Sentinels    Need = "Sentinels"
	Cluster      Need = "Redis Cluster"
	Ledger       Need = "ledger"
	RedlockNodes Need = "Redlock nodes"
	Etcd         Need = "etcd"
	ZooKeeper    Need = "ZooKeeper"
	Versions     Need = "all available Redis and Valkey versions"
	Quiet        Need = "an idle machine"
	// DedicatedCPUs marks claims that compare a three-server ensemble with one Redis. If the
	// three share a CPU, the ratio reflects the machine, not the services.
	DedicatedCPUs Need = "a CPU for each of three servers"
)

// minServerCPUs is the number of CPUs that DedicatedCPUs requires.
const minServerCPUs = 3

// Source returns the file that defines the claim.
func (c Claim) Source() string { return "bench/claims/" + c.experiment.file }

// Judge evaluates the recorded values of this claim, measured on machine. It returns their
// description and the verdict, or an error if they do not decode.
func (c Claim) Judge(values json.RawMessage, machine results.Environment) (measured string, j Judgment, err error) {
	measured, j, err = c.experiment.judge(values)
	if err != nil {
		return "", j, fmt.Errorf("decoding the values of claim %s: %w", c.ID, err)
	}
	cpus := machine.CPUs
	if machine.Placement.Pinned {
		cpus = len(machine.Placement.ServerCPUs)
	}
	if slices.Contains(c.Needs, DedicatedCPUs) && cpus < minServerCPUs && j.Verdict != results.NotRun {
		j = undecided("three servers compete for %d of this machine's CPUs, so the ratio reflects the machine, not the locks",
			cpus)
	}
	return measured, j, nil
}

// Judgment is a verdict and the reason for it.
type Judgment struct {
	Verdict results.ClaimVerdict
	Reason  string
}

func holds(reason string, args ...any) Judgment {
	return Judgment{results.Holds, fmt.Sprintf(reason, args...)}
}

func limited(reason string, args ...any) Judgment {
	return Judgment{results.HoldsWithLimit, fmt.Sprintf(reason, args...)}
}

func fails(reason string, args ...any) Judgment {
	return Judgment{results.DoesNotHold, fmt.Sprintf(reason, args...)}
}

// undecided is for a ratio that this machine is too small to decide.
func undecided(reason string, args ...any) Judgment {
	return Judgment{results.Undecided, fmt.Sprintf(reason, args...)}
}

func notRun(reason string, args ...any) Judgment {
	return Judgment{results.NotRun, fmt.Sprintf(reason, args...)}
}

// A measurement starts servers and collects data. See withStack, withEachVersion and
// withFaults.
type measurement[M any] func(ctx context.Context, r *runner) (M, error)

// experiment erases the type of a claim's measurement.
type experiment struct {
	file  string // where the claim is defined
	run   measurement[any]
	judge func(values json.RawMessage) (measured string, j Judgment, err error)
}

// newExperiment pairs a measurement with its judgment. M's String method describes the
// data in the report.
func newExperiment[M fmt.Stringer](measure measurement[M], judge func(M) Judgment) experiment {
	_, file, _, _ := runtime.Caller(1)
	return experiment{
		file: filepath.Base(file),
		run:  func(ctx context.Context, r *runner) (any, error) { return measure(ctx, r) },
		judge: func(values json.RawMessage) (string, Judgment, error) {
			var m M
			if err := json.Unmarshal(values, &m); err != nil {
				return "", Judgment{}, err
			}
			return m.String(), judge(m), nil
		},
	}
}

// Find returns the claims with these IDs, in catalog order.
func Find(ids ...string) ([]Claim, error) {
	all := Catalog()
	for i, id := range ids {
		if !slices.ContainsFunc(all, func(c Claim) bool { return c.ID == id }) {
			return nil, fmt.Errorf("unknown claim %q: see lockcost list claims", id)
		}
		if slices.Contains(ids[:i], id) {
			return nil, fmt.Errorf("claim %s is listed twice", id)
		}
	}
	return slices.DeleteFunc(all, func(c Claim) bool { return !slices.Contains(ids, c.ID) }), nil
}
