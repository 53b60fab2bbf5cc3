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
	Method: "With min-replicas-to-write 1 and min-replicas-max-lag 1, kill, pause or black-hole the only replica " +
		"at 30 acquires/s. Time the first refused write and count the grants before it.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 13 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "replica-loss:killed+min-replicas,replica-loss:stopped+min-replicas,replica-loss:black-holed+min-replicas",
		paths:     "setnx", trials: 4,
	}, each(countMissing)), judgeMissing),
}

// missingReplica describes a primary's reaction to losing its replica.
type missingReplica struct {
	trialCount
	Loss    string  `json:"loss"` // killed, stopped, black-holed
	Refusal []int64 `json:"refusal_ns"`
	Granted []int64 `json:"grants_before_refusal"`
}

func countMissing(s scenario) missingReplica {
	loss, _, _ := strings.Cut(s.Variant, "+")
	return missingReplica{s.count(), loss, s.Durations(results.FirstRejection), s.metrics("grants_before_rejection")}
}

func (r missingReplica) String() string {
	return fmt.Sprintf("replica %s: first refusal after %s, %d locks granted until then",
		r.Loss, medianAndRange(r.Refusal), median(r.Granted))
}

// judgeMissing accepts "at once" if writes are refused within 100 ms, which is
// about three requests at this rate. Later refusals leave a window, which is a
// limit.
func judgeMissing(all list[missingReplica]) Judgment {
	const atOnce = 100 * time.Millisecond
	var soon, refused int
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
		return fails("no failure mode caused refusals in every trial")
	case soon == len(all):
		return holds("immediately, in every failure mode")
	case refused < len(all):
		return limited("writes were refused in every trial for %d of %d failure modes", refused, len(all))
	}
	return limited("only after it detects the loss, up to %s later, with %d locks granted meanwhile",
		duration(longest), maxGranted)
}

var minReplicasPromoted = Claim{
	ID:        "min-replicas-promoted",
	Statement: "After a failover, min-replicas-to-write also refuses writes on the promoted node.",
	Method: "Restart the only replica, then kill the primary. Count the grants of the promoted node " +
		"with min-replicas-to-write and without.",
	Needs:    []Need{OneReplica, Sentinels, Ledger},
	Estimate: 13 * time.Second,
	experiment: newExperiment(withFaults(faultPlan{
		scenarios: "replica-loss:killed+min-replicas,replica-loss:killed", paths: "setnx", trials: 4,
	}, countPromoted), judgePromotedAlone),
}

// promotedAlone counts the grants of a promoted node that has no replica.
type promotedAlone struct {
	With    promotedGrants `json:"with_min_replicas"`
	Without promotedGrants `json:"without"`
}

type promotedGrants struct {
	trialCount
	Grants []int64 `json:"grants_after_promotion"` // in each trial
}

func countPromoted(found []scenario) promotedAlone {
	of := func(s scenario) promotedGrants { return promotedGrants{s.count(), s.metrics("grants_after_promotion")} }
	return promotedAlone{of(found[0]), of(found[1])}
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
		return holds("no lock is granted until the promoted node has a replica: with two nodes, " +
			"until the old primary rejoins")
	case with < without/2:
		return limited("it still granted some locks")
	}
	return fails("the setting made little difference")
}

var sentinelHostname = Claim{
	ID:        "sentinel-hostname",
	Statement: "Sentinel can monitor a hostname with its default configuration.",
	Method: "Start a Sentinel with `sentinel monitor mymaster localhost PORT 1`, " +
		"with and without `sentinel resolve-hostnames yes`.",
	Needs:      []Need{OneReplica, Versions},
	Estimate:   4 * time.Second,
	experiment: newExperiment(withEachVersion(env.Spec{}, monitorHostname), judgeHostNames),
}

// hostName describes a Sentinel's reaction to a hostname.
type hostName struct {
	Server  string `json:"server"`
	Resolve bool   `json:"resolve_hostnames"`
	Runs    bool   `json:"runs"`
	LogLine string `json:"log_line"` // why it exited; "" if it runs
}

// sentinelWatchTime is long enough for a Sentinel to reject its configuration.
const sentinelWatchTime = time.Second

func monitorHostname(ctx context.Context, r *runner, stack *env.Stack) (all list[hostName], err error) {
	_, port, err := net.SplitHostPort(stack.Redis.Primary)
	if err != nil {
		return nil, err
	}
	directives := []string{"sentinel monitor mymaster localhost " + port + " 1"}
	for _, resolve := range []bool{false, true} {
		r.watch(fmt.Sprintf("starting a Sentinel of %s, resolve-hostnames %v", r.redis, resolve))
		if resolve {
			directives = slices.Insert(directives, 0, "sentinel resolve-hostnames yes")
		}
		a, err := r.provider.TrySentinel(ctx, sentinelWatchTime, directives...)
		if err != nil {
			return nil, err
		}
		h := hostName{Server: r.redis, Resolve: resolve, Runs: !a.Exited}
		if a.Exited {
			h.LogLine = exitReason(a.Log)
		}
		all = append(all, h)
	}
	return all, nil
}

// exitReason returns the log line about the hostname, or else the last line.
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
	with, outcome := "without", "exits"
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
	var tried, run, control int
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
		return holds("in every version tested")
	case run > 0:
		return limited("in %d of %d versions", run, tried)
	case control == 0:
		return notRun("none ran with resolve-hostnames yes either: the name localhost does not resolve here")
	}
	return fails("every version exits at startup; it needs `sentinel resolve-hostnames yes` or an IP address")
}
