package monitor

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads/ledger"
)

// askTimeout is how long the servers have to answer Ask. They are asked at the same time.
const askTimeout = 2 * time.Second

// Servers asks the user's Redis primaries and ledger about themselves. It opens no connections of its own.
type Servers struct {
	Stack   *env.Stack
	Primary *Primary
	Tables  *ledger.Tables // nil without a ledger
	// WaitsForReplicas is set if a path does. Otherwise it does not matter whether Redis delays replication.
	WaitsForReplicas bool
}

// Snapshot holds the servers' answers at one time.
type Snapshot struct {
	at     time.Time
	shards []redisState
	ledger ledger.Replication
}

// redisState holds the fields of INFO and the settings of a primary. Each is empty if the server did not tell.
type redisState struct {
	info, config map[string]string
	nagle        results.NagleCause
}

const noDelaySetting = "repl-disable-tcp-nodelay"

// Ask returns what the servers tell within askTimeout, even if ctx is canceled. Call it while there is no load. It does
// not ask servers that lockcost has started, because nobody else configures those.
func (s Servers) Ask(ctx context.Context) Snapshot {
	if s.Stack.Owned {
		return Snapshot{}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), askTimeout)
	defer cancel()
	r := s.Stack.Redis
	now := Snapshot{at: time.Now().UTC(), shards: make([]redisState, len(r.AllShards()))}
	var wg sync.WaitGroup
	if s.Tables != nil {
		wg.Go(func() { now.ledger = s.Tables.Replication(ctx) })
	}
	if s.Primary.observer != nil {
		s.Primary.observer.Each(func(shard int, c *redis.Client) {
			if r.Supports(env.CmdInfo) {
				now.shards[shard].info, _ = env.ReadInfo(ctx, c)
			}
			if s.WaitsForReplicas {
				now.shards[shard].nagle = now.shards[shard].nagleCause()
			}
			if r.Supports(env.CmdConfig) && s.WaitsForReplicas {
				now.shards[shard].config = c.ConfigGet(ctx, noDelaySetting).Val()
			}
		})
	}
	wg.Wait()
	return now
}

// Reports returns the state of each server that has answered.
func (s Snapshot) Reports() results.ServerReports { return s.Since(s) }

// Since is like Reports, but adds what has happened since an earlier snapshot, according to the servers' counters.
func (s Snapshot) Since(before Snapshot) (reports results.ServerReports) {
	for i, state := range s.shards {
		if len(state.info)+len(state.config) == 0 {
			continue
		}
		r := state.report(s.at, before.shards[i])
		if len(s.shards) > 1 {
			r.Server = fmt.Sprintf("%s-%d", r.Server, i+1)
		}
		reports = append(reports, r)
	}
	if s.ledger != (ledger.Replication{}) {
		reports = append(reports, ledgerReport(s.at, before.ledger, s.ledger))
	}
	return reports
}

func (s redisState) report(at time.Time, before redisState) results.ServerReport {
	r := results.ServerReport{Server: string(results.RolePrimary), Nagle: s.nagle}
	if value, ok := s.config[noDelaySetting]; ok {
		r.DelaysReplication.Add(at, value == "yes")
	}
	if s.info["role"] == "master" && s.info["connected_slaves"] != "" {
		r.Replicas.Add(at, env.OnlineReplicas(s.info))
	}
	if len(before.info) == 0 || before.info["run_id"] != s.info["run_id"] {
		return r // the counters are not those of one process
	}
	growth := func(field string) int { return max(0, s.number(field)-before.number(field)) }
	r.Resyncs, r.Forks = growth("sync_full")+growth("sync_partial_ok"), growth("total_forks")
	// Redis before 6.2 does not count its forks, but a new duration shows that there was one.
	if took := s.number("latest_fork_usec"); r.Forks > 0 || took > 0 && took != before.number("latest_fork_usec") {
		r.Forks, r.ForkMaxNS = max(r.Forks, 1), int64(took)*int64(time.Microsecond)
	}
	return r
}

// nagleCause returns why the replicas may lack TCP_NODELAY, or "". It assumes that they have the primary's version.
func (s redisState) nagleCause() results.NagleCause {
	switch states := results.StatesOf(env.Product(s.info)); {
	case !states.Fast:
		return results.NagleInVersion
	case states.Slow && s.number("sync_partial_ok") > 0:
		return results.NagleAfterResync
	}
	return ""
}

// number returns a field of INFO, or 0 if it is missing.
func (s redisState) number(field string) int {
	n, _ := strconv.Atoi(s.info[field])
	return n
}

func ledgerReport(at time.Time, before, now ledger.Replication) results.ServerReport {
	r := results.ServerReport{Server: string(results.RoleLedger)}
	if now.Replicas != nil {
		r.Replicas.Add(at, *now.Replicas)
	}
	if now.CommitWait == "" {
		return r
	}
	// The counters reveal a state that began and ended between the two snapshots.
	suspended := now.Suspensions > before.Suspensions
	if before.CommitWait != "" && (suspended || now.Acknowledged > before.Acknowledged) {
		r.CommitWait.Add(at, results.CommitWaitOn)
		if suspended && now.CommitWait == ledger.CommitWaitOn {
			r.CommitWait.Add(at, results.CommitWaitSuspended)
		}
	}
	r.CommitWait.Add(at, results.CommitWait(now.CommitWait))
	return r
}
