package cost

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/prometheus/procfs"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/usage"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// measurement runs the load of one schedule and watches the servers meanwhile.
type measurement struct {
	plan      Plan
	schedule  Schedule
	stack     *env.Stack
	meter     *usage.Meter
	primary   *primaryWatch
	sessions  *sessions
	namespace *namespace
	data      *dataset
	logs      *logWriter
	watch     func(experiment.Interval)

	anomalies []results.Anomaly
}

// run returns a run for each path, without verdicts, or nil if nothing was measured.
func (m *measurement) run(ctx context.Context) ([]results.Run, error) {
	stopProxies, err := watchProxies(ctx, m.stack)
	if err != nil {
		return nil, err
	}
	plan := m.data.plan
	plan.Classify = m.primary.classify
	plan.Observe = m.observe
	var endCount func(context.Context, *results.Run, int64, int)
	if len(m.schedule.Paths) == 1 { // the servers' counters cannot be split among paths
		endCount = countWork(ctx, m.meter, m.sessions.paths[0])
	}
	var jobs []load.Job
	for _, session := range m.sessions.paths {
		jobs = append(jobs, (&task{m.data, session}).job)
	}

	stopSeeding := m.data.seedInBackground(ctx)
	steal := watchSteal()
	recordings, err := load.Interleave(ctx, plan, jobs)
	stolen := steal()
	stopSeeding()

	cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	runs := toRuns(recordings, m.schedule.Round)
	failovers := m.primary.changes(cleanup)
	err = errors.Join(err, stopProxies(cleanup, runs), m.sessions.err())
	if len(runs) == 0 {
		return nil, err
	}
	m.data.slots = recordings[0].Slots // after Ctrl-C, only these have keys to remove
	if endCount != nil {
		endCount(cleanup, &runs[0], recordings[0].Slots, max(plan.Shard.Count, 1))
	}
	err = errors.Join(err, m.logs.close())
	if runs[0].Interrupted && !slices.ContainsFunc(runs, func(r results.Run) bool { return r.Offered > 0 }) {
		return nil, err
	}
	if hot := m.data.hot; hot != nil {
		hot.record(&runs[0], recordings[0])
	}
	m.annotate(runs, failovers, stolen)
	m.audit(ctx, runs)
	return runs, err
}

// watchSteal returns a function that returns the share of CPU time that the hypervisor has
// taken since the call: see results.Run.StealRatio.
func watchSteal() func() float64 {
	read := func() (seconds float64) {
		fs, err := procfs.NewDefaultFS()
		if err != nil {
			return 0
		}
		stat, _ := fs.Stat() // empty on an error
		return stat.CPUTotal.Steal / float64(max(len(stat.CPU), 1))
	}
	start, before := time.Now(), read()
	return func() float64 { return max(0, read()-before) / time.Since(start).Seconds() }
}

// maxLiveSamples limits how many samples are sorted each second on the driver's CPU.
const maxLiveSamples = 2000

func (m *measurement) observe(in load.Interval) error {
	entry := toPath(m.schedule.Paths[in.Job])
	entry.Conditions = m.schedule.Conditions
	now := experiment.Interval{Path: entry.Label()}
	if acquire := in.Samples[results.SpanAcquire]; len(acquire) > 0 {
		sorted := slices.Sorted(slices.Values(acquire[:min(len(acquire), maxLiveSamples)]))
		now.P99 = sorted[len(sorted)*99/100]
	}
	m.watch(now)
	return errors.Join(m.sessions.err(), m.logs.add(in))
}

// audit looks for wrong data and lost locks.
func (m *measurement) audit(ctx context.Context, runs []results.Run) {
	add := func(a results.Anomaly) {
		if a.Count > 0 {
			m.anomalies = append(m.anomalies, a)
		}
	}
	var done int64
	var subjects []string
	for i, path := range m.schedule.Paths {
		done += runs[i].Granted
		add(results.Anomaly{
			Kind: results.LostLock, Count: runs[i].Errors[lock.Kind(lock.ErrLost)], Paths: []string{path.Label()},
			Cause: m.plan.causeOfLoss(path),
		})
		if !path.Control {
			subjects = append(subjects, path.Label())
		}
	}
	if m.data.paths = subjects; subjects == nil {
		return
	}
	earlier, earlierErr := m.namespace.checkLedger(ctx)
	m.anomalies = append(m.anomalies, earlier...)
	wrong, err := m.data.audit(ctx, done)
	for _, kind := range slices.Sorted(maps.Keys(wrong)) {
		add(results.Anomaly{Kind: kind, Count: wrong[kind], Paths: subjects})
	}
	if err = cmp.Or(err, earlierErr); err != nil {
		for i := range runs {
			runs[i].AuditFailure = fmt.Sprintf("the ledger was not audited: %v", err)
		}
	}
}

// causeOfLoss returns why the path loses locks even on healthy servers, or "".
func (p Plan) causeOfLoss(path workloads.Path) string {
	if ttl := path.Lease(p.TTL); !path.Renews() && ttl > 0 && p.Hold >= ttl {
		return fmt.Sprintf("a job with --hold %v outlasts the TTL of %v", p.Hold, ttl)
	}
	return ""
}

// annotate adds what the sessions know about the runs.
func (m *measurement) annotate(runs []results.Run, failovers []string, steal float64) {
	for i, session := range m.sessions.paths {
		run := &runs[i]
		run.Failovers = failovers
		run.StealRatio = steal
		lockWait, ledgerWait := session.PoolWaits()
		run.Driver.PoolSize, run.Driver.PoolWaitNS = session.PoolSize, int64(lockWait)
		run.Driver.LedgerPoolSize, run.Driver.LedgerPoolWaitNS = session.LedgerPoolSize, int64(ledgerWait)
		if lost := session.SessionsLost(); lost > 0 {
			warn(run, fmt.Sprintf("sessions lost: %d, including the warm-up, each with all its locks", lost))
		}
	}
}
