package claims

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/results"
)

var minReplicas = Claim{
	ID:        "min-replicas",
	Statement: "min-replicas-to-write refuses writes when replicas are missing.",
	Method: "min-replicas-to-write 1 and min-replicas-max-lag 1. The only replica is killed, stopped or black-holed, " +
		"with 30 locks asked for a " +
		"second: when the first is refused, and what is granted until then.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 13 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "replica-loss:killed+min-replicas,replica-loss:stopped+min-replicas,replica-loss:black-holed+min-replicas",
		paths:     "setnx", trials: 4,
	}, countMissing), judgeMissing),
}

// missingReplica says how a primary reacted to the loss of its replica.
type missingReplica struct {
	trialCount
	Loss    string  `json:"loss"` // killed, stopped, black-holed
	Refusal []int64 `json:"refusal_ns"`
	Granted []int64 `json:"grants_before_refusal"`
}

func countMissing(found []scenario) (all list[missingReplica], err error) {
	for _, s := range found {
		loss, _, _ := strings.Cut(s.Variant, "+")
		all = append(all, missingReplica{s.count(), loss, s.times(results.FirstRejection),
			s.facts("grants_before_rejection")})
	}
	return all, nil
}

func (r missingReplica) String() string {
	return fmt.Sprintf("replica %s: first refusal after %s, %d locks granted until then",
		r.Loss, medianAndRange(r.Refusal), median(r.Granted))
}

// judgeMissing accepts "at once" if writes are refused within 100 ms, which is
// some three requests at this rate. Later refusals leave a window, which is a
// limit.
func judgeMissing(all list[missingReplica]) Judgment {
	const atOnce = 100 * time.Millisecond
	soon, refused := 0, 0
	longest, maxGranted := time.Duration(0), int64(0)
	for _, r := range all {
		if r.insufficient() {
			return r.notRun()
		}
		if len(r.Refusal) < r.Trials {
			continue // in some trial no write was ever refused
		}
		refused++
		last := time.Duration(r.Refusal[len(r.Refusal)-1])
		if last <= atOnce {
			soon++
		}
		if last > longest && len(r.Granted) > 0 {
			longest, maxGranted = last, r.Granted[len(r.Granted)-1]
		}
	}
	switch {
	case len(all) == 0:
		return notRun("no replica was lost")
	case refused == 0:
		return fails("however the replica was lost, writes were not refused in every trial")
	case soon == len(all):
		return holds("at once, however the replica was lost")
	case refused < len(all):
		return limited("writes were refused in every trial for %d of %d ways to lose the replica", refused, len(all))
	}
	return limited("it refuses, but not at once: only once it has missed the replica, up to %s later, "+
		"with %d locks granted meanwhile", duration(longest), maxGranted)
}

var minReplicasPromoted = Claim{
	ID:        "min-replicas-promoted",
	Statement: "min-replicas-to-write refuses them after a failover too, on the node that is promoted.",
	Method: "The same settings on both nodes. The replica is killed and comes back, then the primary is killed: " +
		"what the promoted node grants, alone, " +
		"with min-replicas-to-write and without.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 13 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "replica-loss:killed+min-replicas,replica-loss:killed", paths: "setnx", trials: 4,
	}, countPromoted), judgePromotedAlone),
}

// promotedAlone says what a node granted that was promoted without a replica of
// its own.
type promotedAlone struct {
	With    promotedGrants `json:"with_min_replicas"`
	Without promotedGrants `json:"without"`
}

type promotedGrants struct {
	trialCount
	Grants []int64 `json:"grants_after_promotion"` // in each trial
}

func countPromoted(found []scenario) (promotedAlone, error) {
	of := func(s scenario) promotedGrants { return promotedGrants{s.count(), s.facts("grants_after_promotion")} }
	return promotedAlone{of(found[0]), of(found[1])}, nil
}

func (m promotedAlone) String() string {
	return fmt.Sprintf("Promoted without a replica, the node granted %d locks in %d trials with min-replicas-to-write "+
		"1, and %d in %d without it.",
		sum(m.With.Grants), m.With.Trials, sum(m.Without.Grants), m.Without.Trials)
}

// judgePromotedAlone compares with the grants without the setting. If there
// were none either, the setting cannot show an effect.
func judgePromotedAlone(m promotedAlone) Judgment {
	with, without := sum(m.With.Grants), sum(m.Without.Grants)
	switch {
	case m.With.insufficient():
		return m.With.notRun()
	case m.Without.insufficient():
		return m.Without.notRun()
	case without == 0:
		return notRun("nothing was granted without the setting either")
	case with == 0:
		return holds("and so nobody is granted a lock until the promoted node has a replica: with two nodes, " +
			"until the old primary is back")
	case with < without/2:
		return limited("it granted some all the same")
	}
	return fails("it granted as it does without the setting")
}

var sentinelHostname = Claim{
	ID:        "sentinel-hostname",
	Statement: "Sentinel can monitor a host name as configured by default.",
	Method: "A Sentinel is started with `sentinel monitor mymaster localhost PORT 1` for a primary that runs, " +
		"without `sentinel resolve-hostnames yes` " +
		"and with it: whether it goes on, and what it says.",
	Needs:      []Need{OneReplica, Versions},
	Estimate:   4 * time.Second,
	experiment: newExperiment(withEachVersion(env.Spec{}, monitorHostname), judgeHostNames),
}

// hostName says how a Sentinel reacted to a host name.
type hostName struct {
	Server  string `json:"server"`
	Resolve bool   `json:"resolve_hostnames"`
	Runs    bool   `json:"runs"`
	LogLine string `json:"said"` // the line that explains it; "" if it runs
}

// sentinelWatchTime is how long a Sentinel is watched. If it does not accept the
// name, it ends while it reads its file.
const sentinelWatchTime = time.Second

func monitorHostname(ctx context.Context, l *runner, stack *env.Stack) (all list[hostName], err error) {
	_, port, err := net.SplitHostPort(stack.Redis.Primary)
	if err != nil {
		return nil, err
	}
	directives := []string{"sentinel monitor mymaster localhost " + port + " 1"}
	for _, resolve := range []bool{false, true} {
		l.watch(fmt.Sprintf("starting a Sentinel of %s, resolve-hostnames %v", l.redis, resolve))
		if resolve {
			directives = slices.Insert(directives, 0, "sentinel resolve-hostnames yes")
		}
		a, err := l.provider.TrySentinel(ctx, sentinelWatchTime, directives...)
		if err != nil {
			return nil, err
		}
		h := hostName{Server: l.redis, Resolve: resolve, Runs: !a.Exited}
		if a.Exited {
			h.LogLine = exitReason(a.Log)
		}
		all = append(all, h)
	}
	return all, nil
}

// exitReason returns the line of a Sentinel's log that says why it ended: the
// one about the host name, or else the last.
func exitReason(log string) string {
	lines := strings.Split(strings.TrimSpace(log), "\n")
	i := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(strings.ToLower(line), "hostname") })
	if i < 0 {
		i = len(lines) - 1
	}
	line := lines[i]
	if _, text, dated := strings.Cut(line, " # "); dated {
		line = text
	}
	return strings.TrimSpace(line)
}

func (h hostName) String() string {
	with, outcome := "without", "ends"
	if h.Resolve {
		with = "with"
	}
	if h.Runs {
		outcome = "runs"
	}
	text := fmt.Sprintf("%s %s resolve-hostnames %s", h.Server, with, outcome)
	if h.LogLine != "" {
		text += fmt.Sprintf(" (“%s”)", h.LogLine)
	}
	return text
}

// judgeHostNames judges the default setting. The Sentinels with
// resolve-hostnames show that the name itself can be resolved.
func judgeHostNames(all list[hostName]) Judgment {
	tried, run, control := 0, 0, 0
	for _, h := range all {
		switch {
		case h.Resolve && h.Runs:
			control++
		case !h.Resolve:
			tried++
			if h.Runs {
				run++
			}
		}
	}
	switch {
	case tried == 0:
		return notRun("no Sentinel was started")
	case run == tried:
		return holds("by every version that was tried")
	case run > 0:
		return limited("by %d of %d versions", run, tried)
	case control == 0:
		return notRun("none ran with resolve-hostnames yes either: the name localhost does not resolve here")
	}
	return fails("it ends as it reads its file, with every version; it takes `sentinel resolve-hostnames yes`, " +
		"or an address")
}
