package cost

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"lockcost/env"
	"lockcost/env/external"
	"lockcost/results/latency"
	"lockcost/results/units"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// AdaptTo limits the plan to what the user's servers offer. See SkipPaths for its error.
func (p *Plan) AdaptTo(servers external.Backend) error {
	p.Ledger = p.Ledger && servers.Ledger != ""
	missing := map[*lock.Service]string{}
	if n := len(servers.RedlockNodes); n > 0 {
		p.Nodes = map[string]int{workloads.RedlockNodes.Name: n}
	} else {
		missing[workloads.RedlockNodes] = "--redlock"
	}
	for _, s := range workloads.Services() {
		if servers.Services[s.ServerKind] == nil {
			missing[s] = "--" + s.Name
		}
	}
	return p.SkipPaths(missing)
}

// SkipPaths drops the paths that the servers cannot run, if SkipUnsupported allows that. missing maps each service
// without an address to its flag. It is an error if a path that must stay needs one of those.
func (p *Plan) SkipPaths(missing map[*lock.Service]string) error {
	supported := []workloads.Path{}
	for _, path := range p.Paths {
		reason := ""
		if path.NeedsLedger() && !p.Ledger {
			reason = "needs a ledger"
		}
		if path.Synced() && p.Durability == env.Relaxed {
			reason = fmt.Sprintf("needs fsync, which --durability %s disables", env.Relaxed)
		}
		for _, service := range path.Services() {
			if flag := missing[service]; flag != "" {
				reason = fmt.Sprintf("no %s was given", flag)
				if !p.SkipUnsupported {
					return fmt.Errorf("--paths %s: needs the addresses of its servers in %s", path.Label(), flag)
				}
			}
		}
		if reason != "" && p.SkipUnsupported {
			p.Skipped = append(p.Skipped, fmt.Sprintf("path %s: %s", path.Label(), reason))
		} else {
			supported = append(supported, path) // if it is unsupported, Check reports why
		}
	}
	p.Paths = supported
	return nil
}

// Connect connects to the user's servers, without any load.
func (p Plan) Connect(ctx context.Context, servers external.Backend) (*env.Stack, error) {
	need := p.Spec()
	need.Replicas = 0 // each path checks for the replicas that it needs
	servers.Drivers = p.Share.Count
	return servers.Start(ctx, need)
}

// Announcement returns a sentence that says what load the user's servers will get, and for about how long.
func (p Plan) Announcement(stack *env.Stack) string {
	low, high := p.rateRange()
	total, unless := p.runDuration(), ""
	if p.sweeps() {
		high = p.maxRate(stack)
		total, unless = p.sweepDuration(high), ", or longer if a verdict takes more rounds"
	}
	rate := units.Rate(high)
	if low < high {
		rate = units.Rate(low) + " to " + rate
	}
	length := units.Count(int(math.Ceil(total.Seconds())), "second")
	if total > 2*time.Minute {
		length = units.Count(int(math.Round(total.Minutes())), "minute")
	}
	return fmt.Sprintf("Your servers will get %s jobs a second for about %s%s.", rate, length, unless)
}

// scheduleOverhead returns how much longer a schedule runs than it measures: it warms up, and awaits its last job.
func (p Plan) scheduleOverhead(c latency.Conditions) time.Duration { return p.warmup(c) + p.jobTime(c) }

// runDuration returns how long a run takes if it needs no further rounds.
func (p Plan) runDuration() (total time.Duration) {
	rounds, paths := time.Duration(p.Rounds), time.Duration(len(p.measured()))
	for _, c := range p.plannedConditions() {
		overhead, schedules := p.scheduleOverhead(c), time.Duration(1)
		if p.slice(c) > p.Duration || p.Keys > 0 { // the paths cannot take turns
			schedules = paths
		}
		total += time.Duration(len(p.Paths))*(p.soloDuration()+overhead) + rounds*(paths*p.Duration+schedules*overhead)
	}
	return total * time.Duration(max(len(p.Utilizations), 1))
}

// sweepDuration returns how long a sweep of the user's servers takes if no path has a limit up to maxRate.
func (p Plan) sweepDuration(maxRate float64) (total time.Duration) {
	rates := slices.Clone(p.Rates)
	for top := slices.Max(rates); top < maxRate; rates = append(rates, top) {
		top = min(2*top, maxRate)
	}
	ladders := map[latency.Effect]time.Duration{}
	for i, path := range p.Paths {
		if slices.IndexFunc(p.Paths, path.SameLock) == i {
			ladders[latency.EffectNone]++
		}
		if p.Ledger {
			ladders[latency.EffectCharge]++
		}
	}
	for _, rate := range rates {
		for effect, n := range ladders {
			c := latency.Conditions{RatePerS: rate, Effect: effect}
			round := p.stepDuration(latency.Comparison{Entries: []*latency.Entry{{Conditions: c}}})
			total += n * (p.soloDuration() + time.Duration(p.Rounds)*round + time.Duration(p.Rounds+1)*p.scheduleOverhead(c))
		}
	}
	return total
}
