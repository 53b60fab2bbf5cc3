package analysis

import (
	"math"

	"lockcost/results"
	"lockcost/results/latency"
)

// A ReplicaPrice is the P50 of a path's job with synced commits, before and after the ledger's replica was made
// synchronous. The two come from different rounds, so their difference has no confidence interval.
type ReplicaPrice struct {
	RTTNS   int64 `json:"rtt_ns"`
	AsyncNS int64 `json:"async_p50_ns"`
	SyncNS  int64 `json:"sync_p50_ns"`
}

// AddedNS returns what the wait for the replica adds to a job.
func (p ReplicaPrice) AddedNS() int64 { return p.SyncNS - p.AsyncNS }

// PriceOfReplica returns the price for the path with the given Name. It returns nil unless both P50s are exact, and for
// the same rate. Each commit waits for at least one RTT, so it also does if the disk's changes hide much of that.
func PriceOfReplica(t latency.Table, name string) *ReplicaPrice {
	p50 := func(c latency.Comparison) int64 {
		e := c.Find(name)
		if e == nil {
			return 0
		}
		cell := RowOf(c, e).Cell(latency.SpanJob, results.P50)
		if cell.Problem == nil && cell.Latency.Bound() == latency.Exact {
			return cell.Latency.ValueNS
		}
		return 0
	}
	p := ReplicaPrice{RTTNS: t.Replicated.LedgerReplicaRTTNS, AsyncNS: p50(t.Synced), SyncNS: p50(t.Replicated)}
	if p.AsyncNS == 0 || t.Synced.JobRate() != t.Replicated.JobRate() {
		return nil
	}
	commits := 1.0
	if n := WorkOf(*t.Synced.Find(name)).Commits; n != nil {
		commits = max(math.Round(*n), 1)
	}
	if float64(p.AddedNS()) < 0.9*commits*float64(p.RTTNS) {
		return nil
	}
	return &p
}
