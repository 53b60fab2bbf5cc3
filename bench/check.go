package bench

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
)

// ErrorIf returns a formatted error if cond is true. Combine several with cmp.Or.
func ErrorIf(cond bool, format string, args ...any) error {
	if !cond {
		return nil
	}
	return fmt.Errorf(format, args...)
}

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
		CheckPaths(p.Paths),
		ErrorIf(p.Rounds < 1, "--rounds %d: must be at least 1", p.Rounds),
		ErrorIf(p.Slice <= 0, "--slice %v: must be positive", p.Slice),
		ErrorIf(p.TTL < time.Millisecond, "--ttl %v: must be at least 1ms, the resolution of PX", p.TTL),
		ErrorIf(p.Keys < 0, "--keys %d: must not be negative", p.Keys),
		ErrorIf(p.Orders < 0, "--orders %d: must not be negative", p.Orders),
		ErrorIf(max(p.Keys, p.Orders) > maxDistinct, "--keys %d, --orders %d: at most %d", p.Keys, p.Orders, maxDistinct),
		ErrorIf(p.Orders > 0 && p.Keys > 0, "--orders %d --keys %d: mutually exclusive, since each order has its own key",
			p.Orders, p.Keys),
		ErrorIf(p.Orders > 0 && !p.Ledger, "--orders %d: requires a ledger", p.Orders),
		ErrorIf(p.LedgerSync && !p.Ledger, "--ledger-sync: requires a ledger"),
		ErrorIf(p.LedgerSync && p.Durability == env.Strict, "--ledger-sync: --durability strict always syncs"),
		CheckWait(p.Paths, p.LockSettings),
		ErrorIf(p.Workers < 0, "--workers %d: must not be negative", p.Workers),
		ErrorIf(p.AcquireTimeout < 0, "--acquire-timeout %v: must not be negative", p.AcquireTimeout),
		ErrorIf(p.AcquireTimeout > p.OpTimeout, "--acquire-timeout %v: must not exceed --op-timeout %v",
			p.AcquireTimeout, p.OpTimeout),
		ErrorIf(p.Hold > p.Warmup && p.Hold > shortHold,
			"--warmup %v: must be at least --hold %v, to reach a steady state", p.Warmup, p.Hold),
		ErrorIf(!slices.Contains([]env.Durability{"", env.Relaxed, env.Strict}, p.Durability),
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
	return ErrorIf(p.Rate*p.Duration.Seconds() < 1, "--rate %v --duration %v: no operation would be scheduled",
		p.Rate, p.Duration)
}

// CheckPaths returns an error if --paths is empty or repeats a path.
func CheckPaths(paths []workloads.Path) error {
	seen := map[string]bool{}
	for _, path := range paths {
		if seen[path.Label()] {
			return fmt.Errorf("--paths: %s is listed twice", path.Label())
		}
		seen[path.Label()] = true
	}
	return ErrorIf(len(paths) == 0, "--paths: name at least one path")
}

// CheckWait validates the flags of WAIT, and the timeout that must cover it.
func CheckWait(paths []workloads.Path, s workloads.LockSettings) error {
	return cmp.Or(
		ErrorIf(s.OpTimeout <= 0, "--op-timeout %v: must be positive", s.OpTimeout),
		ErrorIf(s.WaitReplicas < 1, "--wait-replicas %d: must be at least 1", s.WaitReplicas),
		ErrorIf(s.WaitTimeout < time.Millisecond || s.WaitTimeout%time.Millisecond != 0,
			"--wait-timeout %v: must be whole milliseconds, at least 1ms: WAIT takes no fractions, and 0 would wait forever",
			s.WaitTimeout),
		ErrorIf(s.WaitTimeout >= s.OpTimeout && slices.ContainsFunc(paths, workloads.Path.Replicated),
			"--wait-timeout %v: must be below --op-timeout %v", s.WaitTimeout, s.OpTimeout),
	)
}

func (p Plan) checkPathNeeds() error {
	for _, path := range p.Paths {
		label := path.Label()
		service := path.Service()
		if err := cmp.Or(
			ErrorIf(path.NeedsLedger() && !p.Ledger, "--paths %s: requires a ledger: set --ledger, or remove the path", label),
			ErrorIf(path.Synced() && p.Durability == env.Relaxed, "--durability %s: %s requires fsync; remove the path",
				p.Durability, path.Name),
			ErrorIf(service != nil && service.Sessions && (p.TTL < minSessionTTL || p.TTL > maxSessionTTL),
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
				ErrorIf(rtt < 0, "--%s %v: must not be negative", hop, rtt),
				ErrorIf(rtt > 0 && rtt < minProxyRTT && hop != results.LedgerRTT,
					"--%s %v: is below a proxy's overhead: use 0, or about 200us or more", hop, rtt),
				ErrorIf(rtt >= p.OpTimeout, "--%s %v: must be below --op-timeout %v", hop, rtt, p.OpTimeout),
				ErrorIf(rtt > 0 && p.RTTJitter > rtt && hop != results.LedgerRTT, "--rtt-jitter %v: must not exceed --%s %v",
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
			ErrorIf(slices.Contains(networks[:i], n),
				"--replica-rtt, --ledger-rtt, --client-rtt: network %d repeats an earlier one", i+1),
			ErrorIf(replica > 0 && ledger == 0 && !waits,
				"--replica-rtt %v: no path of --paths waits for replicas, so none depends on it", replica),
			ErrorIf(replica >= p.WaitTimeout && waits, "--replica-rtt %v: must be below --wait-timeout %v",
				replica, p.WaitTimeout),
			ErrorIf(ledger > 0 && !p.Ledger, "--ledger-rtt %v: there is no ledger", ledger),
			ErrorIf(maxLedgerRoundTrips*ledger >= p.OpTimeout,
				"--ledger-rtt %v: a job takes up to %d round trips, so raise --op-timeout %v",
				ledger, maxLedgerRoundTrips, p.OpTimeout),
		); err != nil {
			return err
		}
	}
	return cmp.Or(
		ErrorIf(p.RTTJitter < 0, "--rtt-jitter %v: must not be negative", p.RTTJitter),
		ErrorIf(p.RTTJitter > 0 && !p.proxied(), "--rtt-jitter %v: there is no --replica-rtt or --client-rtt above 0 to vary",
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
		ErrorIf(s.Count < 0 || s.Count > load.MaxShards || s.Number < 1 || s.Number > s.Count,
			"--shard %d/%d: want I/N with 1 <= I <= N <= %d", s.Number, s.Count, load.MaxShards),
		ErrorIf(s.Gap != 0 && s.Gap < 2*startupTime, "--gap %v: must be at least %v", s.Gap, 2*startupTime),
	)
}
