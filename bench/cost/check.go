package cost

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

const (
	// maxDistinct limits the number of keys, and of hot orders.
	maxDistinct = 1_000_000
	// shortHold is a hold so short that the locks held at the end cannot look
	// like a backlog.
	shortHold = 100 * time.Millisecond
	// The range of session TTLs that lock services grant by default.
	minSessionTTL = 4 * time.Second
	maxSessionTTL = 40 * time.Second
)

// Check validates the plan. Its errors name command-line flags.
func (p Plan) Check() error {
	err := cmp.Or(
		experiment.CheckPaths(p.Paths),
		experiment.ErrorIf(p.Rounds < 1, "--rounds %d: must be at least 1", p.Rounds),
		experiment.ErrorIf(p.Slice <= 0, "--slice %v: must be positive", p.Slice),
		experiment.ErrorIf(p.TTL < time.Millisecond, "--ttl %v: must be at least 1ms, the resolution of PX", p.TTL),
		experiment.ErrorIf(p.Keys < 0, "--keys %d: must not be negative", p.Keys),
		experiment.ErrorIf(p.Orders < 0, "--orders %d: must not be negative", p.Orders),
		experiment.ErrorIf(max(p.Keys, p.Orders) > maxDistinct,
			"--keys %d, --orders %d: at most %d", p.Keys, p.Orders, maxDistinct),
		experiment.ErrorIf(p.Orders > 0 && p.Keys > 0,
			"--orders %d --keys %d: mutually exclusive, since each order has its own key",
			p.Orders, p.Keys),
		experiment.ErrorIf(p.Orders > 0 && !p.Ledger, "--orders %d: requires a ledger", p.Orders),
		experiment.ErrorIf(p.LedgerSync && !p.Ledger, "--ledger-sync: requires a ledger"),
		experiment.ErrorIf(p.LedgerSync && p.Durability == env.Strict, "--ledger-sync: --durability strict always syncs"),
		experiment.CheckWait(p.Paths, p.LockSettings),
		experiment.ErrorIf(p.Workers < 0, "--workers %d: must not be negative", p.Workers),
		experiment.ErrorIf(p.AcquireTimeout < 0, "--acquire-timeout %v: must not be negative", p.AcquireTimeout),
		experiment.ErrorIf(p.AcquireTimeout > p.OpTimeout, "--acquire-timeout %v: must not exceed --op-timeout %v",
			p.AcquireTimeout, p.OpTimeout),
		experiment.ErrorIf(p.Hold > p.Warmup && p.Hold > shortHold,
			"--warmup %v: must be at least --hold %v, to reach a steady state", p.Warmup, p.Hold),
		experiment.ErrorIf(!slices.Contains([]env.Durability{"", env.Relaxed, env.Strict}, p.Durability),
			"--durability %q: must be %s or %s", p.Durability, env.Relaxed, env.Strict),
		p.checkPathNeeds(),
		p.checkNodes(),
		p.checkNetworks(),
		p.checkShard(),
	)
	if err != nil {
		return err
	}
	first := Schedule{Paths: p.Paths[:1], Conditions: p.Conditions(results.Network{}), Duration: p.Duration}
	if err := p.load(first).Check(); err != nil {
		return fmt.Errorf("--%w", err)
	}
	return experiment.ErrorIf(p.Rate*p.Duration.Seconds() < 1, "--rate %v --duration %v: no operation would be scheduled",
		p.Rate, p.Duration)
}

func (p Plan) checkPathNeeds() error {
	for _, path := range p.Paths {
		label := path.Label()
		service := path.Service()
		if err := cmp.Or(
			experiment.ErrorIf(path.NeedsLedger() && !p.Ledger,
				"--paths %s: requires a ledger: set --ledger, or remove the path", label),
			experiment.ErrorIf(path.Synced() && p.Durability == env.Relaxed,
				"--durability %s: %s requires fsync; remove the path",
				p.Durability, path.Name),
			experiment.ErrorIf(service != nil && service.Sessions && (p.TTL < minSessionTTL || p.TTL > maxSessionTTL),
				"--ttl %v: %s uses it as the session timeout, which must be from %v to %v",
				p.TTL, path.Name, minSessionTTL, maxSessionTTL),
		); err != nil {
			return err
		}
	}
	return nil
}

// checkNodes checks how many servers to start for each lock service.
func (p Plan) checkNodes() error {
	invalid := func(name string, minNodes, maxNodes int) bool {
		n, ok := p.Nodes[name]
		return ok && (n < minNodes || n > maxNodes || n%2 == 0)
	}
	redlock := workloads.RedlockNodes.Name
	if invalid(redlock, 3, 9) {
		return fmt.Errorf("--redlock-nodes %d: must be an odd number from 3 to 9", p.Nodes[redlock])
	}
	for _, s := range workloads.Services() {
		if invalid(s.Name, 1, s.MaxNodes) {
			return fmt.Errorf("--%s-nodes %d: must be an odd number from 1 to %d", s.Name, p.Nodes[s.Name], s.MaxNodes)
		}
	}
	return nil
}

// checkNetworks checks the RTTs to add.
func (p Plan) checkNetworks() error {
	networks := p.Networks()
	for _, hop := range results.Hops {
		rtts := *p.RTTs(hop)
		if len(rtts) > 1 && len(rtts) < len(networks) {
			return fmt.Errorf("--%s has %d values for %d networks: give one for each, or one for all",
				hop, len(rtts), len(networks))
		}
		for _, rtt := range rtts {
			if err := cmp.Or(
				experiment.ErrorIf(rtt < 0, "--%s %v: must not be negative", hop, rtt),
				experiment.ErrorIf(rtt > 0 && rtt < minProxyRTT && hop != results.LedgerRTT,
					"--%s %v: is below a proxy's overhead: use 0, or about 200us or more", hop, rtt),
				experiment.ErrorIf(rtt >= p.OpTimeout, "--%s %v: must be below --op-timeout %v", hop, rtt, p.OpTimeout),
				experiment.ErrorIf(rtt > 0 && p.RTTJitter > rtt && hop != results.LedgerRTT,
					"--rtt-jitter %v: must not exceed --%s %v",
					p.RTTJitter, hop, rtt),
			); err != nil {
				return err
			}
		}
	}
	waits := slices.ContainsFunc(p.Paths, workloads.Path.Replicated)
	for i, n := range networks {
		replica, ledger := n.RTT(results.ReplicaRTT), n.RTT(results.LedgerRTT)
		if err := cmp.Or(
			experiment.ErrorIf(slices.Contains(networks[:i], n),
				"--replica-rtt, --ledger-rtt, --client-rtt: network %d repeats an earlier one", i+1),
			experiment.ErrorIf(replica > 0 && ledger == 0 && !waits,
				"--replica-rtt %v: no path of --paths waits for replicas, so none depends on it", replica),
			experiment.ErrorIf(replica >= p.WaitTimeout && waits, "--replica-rtt %v: must be below --wait-timeout %v",
				replica, p.WaitTimeout),
			experiment.ErrorIf(ledger > 0 && !p.Ledger, "--ledger-rtt %v: there is no ledger", ledger),
			experiment.ErrorIf(maxLedgerRoundTrips*ledger >= p.OpTimeout,
				"--ledger-rtt %v: a job takes up to %d round trips, so raise --op-timeout %v",
				ledger, maxLedgerRoundTrips, p.OpTimeout),
		); err != nil {
			return err
		}
	}
	return cmp.Or(
		experiment.ErrorIf(p.RTTJitter < 0, "--rtt-jitter %v: must not be negative", p.RTTJitter),
		experiment.ErrorIf(p.RTTJitter > 0 && !p.proxied(),
			"--rtt-jitter %v: there is no --replica-rtt or --client-rtt above 0 to vary",
			p.RTTJitter),
	)
}

// checkShard checks the flags for several drivers.
func (p Plan) checkShard() error {
	s := p.Shard
	if s.Count == 0 {
		return nil
	}
	return cmp.Or(
		experiment.ErrorIf(s.Count < 0 || s.Count > load.MaxShards || s.Number < 1 || s.Number > s.Count,
			"--shard %d/%d: want I/N with 1 <= I <= N <= %d", s.Number, s.Count, load.MaxShards),
		experiment.ErrorIf(s.Gap != 0 && s.Gap < 2*startupTime, "--gap %v: must be at least %v", s.Gap, 2*startupTime),
	)
}
