// Package claims tests what people say about Redis locks and about making them
// safe.
//
// Claims on one theme share a file. Each Claim has the statement, what it
// needs, the experiment on real servers, and the judgement. The experiment
// returns a measurement. The judgement depends only on that and on the machine,
// so verdicts can be checked without a server, and again from a record. Each
// threshold is in the judgement, with its reason. A claim whose experiment
// failed or showed too little is "not run". It never holds for lack of
// evidence.
//
// Claims are tested one after the other, because many of them measure times.
package claims

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"lockcost/results"
)

// Catalog returns all claims, in the order in which they are tested.
func Catalog() []Claim {
	return []Claim{
		asyncLoss, promoteTime, reconnect, watchdogSilent,
		replicationWindow, waitCrash, waitResidual, waitAfterFailover,
		waitShort, waitOtherConnection, bareDelete,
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
	Method    string        // what the experiment does
	Needs     []Need        // servers, and other things
	Estimate  time.Duration // roughly, on a machine with two CPUs

	experiment experiment
}

// Need is something that an experiment needs.
type Need string

const (
	OneReplica   Need = "Redis with a replica"
	TwoReplicas  Need = "Redis with two replicas"
	Sentinels    Need = "Sentinels"
	Ledger       Need = "ledger"
	RedlockNodes Need = "independent Redis servers"
	Etcd         Need = "etcd"
	ZooKeeper    Need = "ZooKeeper"
	Versions     Need = "every version of Redis and Valkey that is there"
	Quiet        Need = "a quiet machine"
	// DedicatedCPUs is needed by claims that compare a service of three servers with
	// one Redis. Where the three share a CPU, they wait for each other, and the
	// ratio says more about the machine than about the services.
	DedicatedCPUs Need = "a CPU for each of three servers"
)

// minServerCPUs is how many CPUs DedicatedCPUs asks for.
const minServerCPUs = 3

// Source returns the file that has the claim.
func (c Claim) Source() string { return "bench/claims/" + c.experiment.file }

// Judge judges a measurement from a record (Claim.Values there) that was made
// on this machine. It returns an error if the values do not belong to this
// claim.
func (c Claim) Judge(values json.RawMessage, machine results.Environment) (measured string, j Judgment, err error) {
	measured, j, err = c.experiment.judge(values)
	if err != nil {
		return "", j, fmt.Errorf("the values of claim %s: %w", c.ID, err)
	}
	cpus := machine.CPUs
	if machine.Placement.Pinned {
		cpus = len(machine.Placement.ServerCPUs)
	}
	if slices.Contains(c.Needs, DedicatedCPUs) && cpus < minServerCPUs && j.Verdict != results.NotRun {
		j = undecided("three servers run on %d of this machine's CPUs and wait for each other, so the ratio says more about the machine than about the locks", cpus)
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

// measurement measures something on servers that it starts. See on, withEachVersion
// and after for the ways to start them.
type measurement[M any] func(ctx context.Context, l *runner) (M, error)

// experiment hides the type of a claim's measurement.
type experiment struct {
	file  string // where the claim is defined
	run   measurement[any]
	judge func(values json.RawMessage) (measured string, j Judgment, err error)
}

// newExperiment makes an experiment from a function that measures and one that judges.
// The measurement's String says in words what was measured.
func newExperiment[M fmt.Stringer](measure measurement[M], judge func(M) Judgment) experiment {
	_, file, _, _ := runtime.Caller(1)
	return experiment{
		file: filepath.Base(file),
		run:  func(ctx context.Context, l *runner) (any, error) { return measure(ctx, l) },
		judge: func(values json.RawMessage) (string, Judgment, error) {
			var m M
			if err := json.Unmarshal(values, &m); err != nil {
				return "", Judgment{}, err
			}
			return m.String(), judge(m), nil
		},
	}
}

// Find returns the claims with these IDs, in the catalogue's order.
func Find(ids ...string) ([]Claim, error) {
	all := Catalog()
	for i, id := range ids {
		if !slices.ContainsFunc(all, func(c Claim) bool { return c.ID == id }) {
			return nil, fmt.Errorf("unknown claim %q: the claims are %s", id, strings.Join(claimIDs(all), ", "))
		}
		if slices.Contains(ids[:i], id) {
			return nil, fmt.Errorf("claim %s is named twice", id)
		}
	}
	return slices.DeleteFunc(all, func(c Claim) bool { return !slices.Contains(ids, c.ID) }), nil
}

func claimIDs(claims []Claim) []string {
	ids := make([]string, len(claims))
	for i, c := range claims {
		ids[i] = c.ID
	}
	return ids
}
