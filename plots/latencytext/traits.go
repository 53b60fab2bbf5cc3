package latencytext

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/units"
)

// A trait is a condition of a run that can change its results, in words.
type trait struct {
	words string
	usual bool // not worth a mention if all runs have it
}

// traitsOf returns the conditions of a run's first network. Each has the same place for all runs.
func traitsOf(r *latency.Record) []trait {
	plan, t := r.Plan, latency.Tables(r.Entries)[0]
	product := func(role results.Role) string {
		servers := slices.DeleteFunc(slices.Clone(r.Environment.Servers), func(s results.Server) bool {
			return results.RoleOf(s.Name) != role
		})
		return text.List(results.Versions(servers), "and")
	}
	pool := "default pool"
	if value := poolValue(plan.SharedConnection, plan.Pool); value != "" {
		pool = strings.Trim(text.Connections(value), " ()")
	}
	var jobs, commits string
	if plan.Effect == latency.EffectCharge {
		jobs = units.Rate(t.Job.JobRate()) + " jobs/s"
		commits = text.JoinNonEmpty(", ", "commits "+cmp.Or(ledgerCommits(r.Entries), "unknown"), commitWait(r.Environment))
	}
	var lowered string
	if c := t.Reconnected; c.Entries != nil && (c.RatePerS != t.Acquire.RatePerS || c.JobRate() != t.Job.JobRate()) {
		lowered = Rate(c.Conditions, latency.SpanJob) + " " + AfterReconnection
	}
	network := t.Job.Network
	network.ReplicaNagle = false
	return []trait{
		{words: product(results.RolePrimary)},
		{words: strings.TrimPrefix(strings.TrimLeft(replication(r), ", "), "with "), usual: true},
		{words: forcedState(r, t)},
		{words: pool, usual: plan.Pool == 0 && !plan.SharedConnection},
		{words: units.Count(max(plan.Instances, 1), "instance"), usual: plan.Instances <= 1},
		{words: cmp.Or(CommonRTT(plan, network), Network(plan, network))},
		{words: units.Rate(t.Acquire.RatePerS) + " locks/s"}, {words: jobs}, {words: lowered},
		{words: cmp.Or(product(results.RoleLedger), "no ledger")}, {words: commits},
		{words: strings.TrimPrefix(contention(plan), "; ")},
		{words: plan.Wait(), usual: true}, {words: arrivals(plan), usual: true},
		{words: r.Environment.TLS}, {words: plan.Distribution()},
		{words: "durability " + cmp.Or(plan.Durability, "of the servers"), usual: true},
		{words: "--env " + plan.Env, usual: true},
		{words: r.Environment.CPU, usual: true}, {words: units.Count(r.Environment.CPUs, "CPU")},
	}
}

// CommonRTT names a network in a few words, or returns "" if its links differ.
func CommonRTT(plan latency.Plan, n results.Network) string {
	same := n.ClientRTTNS == n.ReplicaRTTNS && (n.LedgerRTTNS == n.ClientRTTNS || plan.Effect != latency.EffectCharge)
	if !same || plan.External() || n.ClientRTTNS == 0 {
		return ""
	}
	return fmt.Sprintf("%g ms simulated RTT", float64(n.ClientRTTNS)/1e6)
}

// forcedState names the state of the replica if a run has only one, and the server's version does not imply that.
func forcedState(r *latency.Record, t latency.Table) string {
	primary := r.Environment.Primary()
	switch has := results.StatesOf(primary.Kind, primary.Version); {
	case t.Job.ReplicaNagle && has.Fast:
		return "slow replica"
	case !t.Job.ReplicaNagle && simulatesNoDelay(r) && (!has.Fast || has.Slow && t.Reconnected.Entries == nil):
		return "fast replica"
	}
	return ""
}

// nameRuns returns for each run all the traits in which the runs differ, and the traits that they share. A run that its
// traits do not tell from the others is also named by its directory.
func nameRuns(dirs []string, records []*latency.Record) (names, common []string) {
	var traits [][]trait
	for _, r := range records {
		traits = append(traits, traitsOf(r))
	}
	own := make([]string, len(records))
	for n, first := range traits[0] {
		if slices.ContainsFunc(traits, func(other []trait) bool { return other[n].words != first.words }) {
			for i := range own {
				own[i] = text.JoinNonEmpty(", ", own[i], traits[i][n].words)
			}
		} else if !first.usual && first.words != "" {
			common = append(common, first.words)
		}
	}
	var bases []string
	for _, dir := range dirs {
		bases = append(bases, filepath.Base(dir))
	}
	for i, name := range own {
		switch {
		case name != "" && isUnique(own, name):
		case isUnique(bases, bases[i]):
			name = text.JoinNonEmpty(", ", name, bases[i])
		default:
			name = text.JoinNonEmpty(", ", name, dirs[i])
		}
		names = append(names, name)
	}
	return names, common
}

func isUnique(all []string, s string) bool { return !slices.Contains(all[slices.Index(all, s)+1:], s) }
