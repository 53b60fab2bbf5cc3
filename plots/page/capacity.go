package page

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// sweep returns the review's sweep, with the names that README has for the paths, and with the service's payments.
func (r review) sweep() latencytext.Sweep {
	record := *r.Sweep
	record.Capacity = slices.Clone(record.Capacity)
	wait := waitName(record.Plan.WaitReplicas, record.Plan.WaitTimeoutNS)
	names := map[string]string{
		"setnx": "plain SETNX", "setnx-wait": wait, "fencing": "the fencing token", "idempotent": "the idempotent insert",
		"conditional": "the conditional UPDATE",
	}
	for i, c := range record.Capacity {
		if c.Name == "setnx-wait" && c.Shared {
			names[c.Name] = wait + " (shared)"
		} else if c.Name == "setnx-wait"+poolOption(c) {
			names[c.Name] = fmt.Sprintf("%s (pool of %d)", wait, c.Pool)
		}
		analysis.ProvisionLedger(&record.Capacity[i], record.Plan, r.meanPayment())
	}
	return latencytext.Sweep{Record: &record, Names: names}
}

func waitName(replicas int, timeoutNS int64) string {
	return fmt.Sprintf("SETNX + WAIT %d %d", replicas, time.Duration(timeoutNS).Milliseconds())
}

// meanPayment returns how long a payment takes on average. The slow ones count if the user has described them.
func (r review) meanPayment() time.Duration {
	s := r.Service
	if slices.Contains(s.Defaults, "slow-payments") && slices.Contains(s.Defaults, "slow-hold") {
		return time.Duration(s.HoldNS)
	}
	return time.Duration((1-s.SlowRatio)*float64(s.HoldNS) + s.SlowRatio*float64(s.SlowHoldNS)).Round(time.Millisecond)
}

// library returns the name of the service's lock library, or "".
func (r review) library() string {
	if len(r.Environment.Clients) == 0 {
		return ""
	}
	name, _, _ := strings.Cut(r.Service.Path, ":")
	return name
}

// poolOption returns the end of the name of a path that has a pool of its own.
func poolOption(c latency.Capacity) string { return fmt.Sprint(":pool=", c.Pool) }

// capacityAnswers returns the answers that come from the sweep.
func (r review) capacityAnswers() []answer {
	s, withoutReplica := r.sweep(), ""
	if r.library() == "" { // a library that sends WAIT may go on granting locks
		withoutReplica = s.WithoutReplica()
	}
	return []answer{
		{"Which remedies can we afford?", text.JoinNonEmpty(" ", r.affordable(), r.recommendation(), s.Connections())},
		{"What must we provision?", text.JoinNonEmpty(" ", r.pools(), s.PoolTerms(), r.servers())},
		{"What breaks first?", text.JoinNonEmpty(" ", r.breaksFirst(), withoutReplica)},
	}
}

// affordable begins with the remedies that meet the SLO.
func (r review) affordable() string {
	s := r.sweep()
	met, missed, open := s.Verdicts(latency.SLOMet), s.Verdicts(latency.SLOMissed), s.Verdicts(latency.SLOInconclusive)
	switch {
	case met != "":
	case open == "":
		met = "None meets the SLO as things are."
	default:
		met = "None is known to meet the SLO."
	}
	return text.JoinNonEmpty(" ", met, missed, open)
}

// breaksFirst adds the pool of the database to what the sweep has found. It comes first unless an SLO was missed.
func (r review) breaksFirst() string {
	const usualPool = 10 // the default of HikariCP
	s, database := r.sweep(), ""
	if held := r.heldPool(); held.Size > usualPool {
		peak := s.Plan.Sweep.Peak()
		database = fmt.Sprintf("A small database pool breaks early if it is held while %s, because %s/s keep "+
			"%.0f connections of each instance busy on average. A pool of %d runs out at about %s/s.",
			r.work(), units.Rate(peak), math.Ceil(held.Busy), usualPool, amount(peak*usualPool/held.Busy))
	}
	if s.Verdicts(latency.SLOMissed) != "" {
		return text.JoinNonEmpty(" ", s.BreaksFirst(), s.Stalls(), database)
	}
	return text.JoinNonEmpty(" ", database, s.BreaksFirst(), s.Stalls())
}

// heldPool returns the largest pool that any remedy needs if the service holds its connection while it pays.
func (r review) heldPool() (held latency.PoolAdvice) {
	for _, c := range r.sweep().Capacity {
		held = latency.PoolAdvice{Busy: max(held.Busy, c.HeldLedgerPool.Busy), Size: max(held.Size, c.HeldLedgerPool.Size)}
	}
	return held
}

// work names what the service does under the lock.
func (r review) work() string {
	if r.Service.DatabaseOnly {
		return "working"
	}
	return "paying"
}

// recommendation names the change that has passed the trials, or returns "".
func (r review) recommendation() string {
	if r.Changed == nil || r.Service.NoProviderKeys || !r.Passes(r.Changed) {
		return ""
	}
	return fmt.Sprintf("So that no order is %s, we should add %s.", r.twice(), r.changeTo(r.Changed))
}

// pools says how many connections each instance needs. Each number is the largest of the remedies that it stands for.
func (r review) pools() string {
	s := r.sweep()
	var plain, wait, ledger int
	for _, c := range s.Capacity {
		if c.WaitsForReplicas {
			wait = max(wait, c.LockPool.Size)
		} else {
			plain = max(plain, c.LockPool.Size)
		}
		ledger = max(ledger, c.LedgerPool.Size)
	}
	var redis, database string
	switch {
	case plain > 0 && wait > 0:
		redis = fmt.Sprintf("%d Redis connections (%d with WAIT)", plain, wait)
	case plain > 0:
		redis = fmt.Sprintf("%d Redis connections without WAIT", plain)
	case wait > 0:
		redis = fmt.Sprintf("%d Redis connections if we use WAIT,", wait)
	case ledger > 0:
		redis = "a pool to Redis that the test could not size,"
	}
	if ledger > 0 {
		database = fmt.Sprintf("%d database connections", ledger)
	}
	held := r.heldPool()
	if held.Size > 0 {
		database += fmt.Sprintf(" (%d if it holds one while %s)", held.Size, r.work())
	}
	if redis+database == "" {
		return "The test could not size our pools."
	}
	sentence := fmt.Sprintf("For %s/s, each instance needs %s.",
		units.Rate(s.Plan.Sweep.Peak()), strings.TrimSuffix(text.JoinNonEmpty(" and ", redis, database), ","))
	if held.Size > 0 {
		sentence += fmt.Sprintf(" Holding one, as @Transactional does, for %s on average makes %d for all instances.",
			r.assumed(setting(int64(r.meanPayment())), "hold"), held.Size*max(s.Plan.Instances, 1))
	}
	return sentence + " That covers any remedy, but no other work."
}

// servers says what the remedies ask of Redis and of the database.
func (r review) servers() string {
	s := r.sweep()
	var cpu, commits float64
	var more, sentences []string
	for _, c := range s.Capacity {
		cpu = max(cpu, c.RedisCPURatio)
		if commits = cmp.Or(commits, c.CommitsPerS); c.CommitsPerS > commits {
			more = append(more, units.Rate(c.CommitsPerS)+" with "+s.Name(c.Name))
		}
	}
	if cpu > 0 {
		sentences = append(sentences, "Redis used up to "+latencytext.CPU(cpu)+" of one core.")
	}
	if commits == 0 {
		return strings.Join(sentences, " ")
	}
	sentences = append(sentences, text.JoinNonEmpty(", or ",
		"The database must take "+units.Rate(commits)+" commits a second", text.List(more, "and"))+".")
	if !s.Plan.External() {
		sentences = append(sentences, "Ours was not tested for that.")
	}
	if r.storesIntent() {
		sentences = append(sentences, "The idempotency key can add a commit and a call to the provider to each order.")
	}
	return strings.Join(sentences, " ")
}

// capacity returns the sweep's table for the lock, and that for the whole job if it has one. The first also says what
// each remedy prevents.
func (r review) capacity() (tables []text.Section) {
	s := r.sweep()
	for n, series := range s.Series() {
		table := s.Table(series)
		var header []string
		for _, heading := range table.Headings {
			header = append(header, text.JoinNonEmpty(" ", heading[:]...))
		}
		header[0] = s.Title(series)
		if n == 0 {
			header = slices.Insert(header, 1, "prevents")
			for i, c := range s.Capacity {
				table.Rows[i] = slices.Insert(table.Rows[i], 1, r.prevents(strings.TrimSuffix(c.Name, poolOption(c))))
			}
		}
		tables = append(tables, text.Section{Rows: append([][]string{header}, table.Rows...)})
	}
	return tables
}

// capacityConditions says for what and where the capacity was measured.
func (r review) capacityConditions() string {
	plan, mark := r.Sweep.Plan, r.assumed
	if r.SweepGiven {
		mark = func(value, _ string) string { return value }
	}
	pools, each := "no given pool size", ""
	if plan.Instances > 1 {
		each = " each"
	}
	if plan.SharedConnection {
		pools = "one shared connection to Redis" + each
	} else if plan.Pool > 0 {
		pools = units.Count(plan.Pool, "connection") + " to Redis" + each
	}
	where := "our own servers"
	if !plan.External() {
		where = fmt.Sprintf("a test machine with %s, %s", units.Count(r.Sweep.Environment.CPUs, "CPU"),
			injected(plan.Networks[0], mark))
	}
	future := ""
	if peak := plan.Sweep.Peak(); peak > r.Service.RatePerS {
		future = " and plan for " + units.Rate(peak)
	}
	model := "a model of our service"
	if name := r.library(); name != "" {
		model = "hand-written locks in place of our " + name + ", which has its own pools and timeouts,"
	}
	return fmt.Sprintf("We take %s orders a second today%s, on %s with %s. Our SLO is %s. lockcost measured %s on %s.",
		r.assumed(units.Rate(r.Service.RatePerS), "rate"), future,
		mark(units.Count(max(plan.Instances, 1), "instance"), "instances"),
		mark(pools, "pool"), mark(r.sweep().SLOs(), "slo"), model, where)
}

// injected describes the simulated network, as a phrase that begins with "with".
func injected(n results.Network, mark func(value, flag string) string) string {
	peers := map[results.Hop]string{
		results.ClientRTT: "Redis", results.ReplicaRTT: "its replica", results.LedgerRTT: "the database",
	}
	var parts []string
	for _, hop := range []results.Hop{results.ClientRTT, results.ReplicaRTT, results.LedgerRTT} {
		distance := "on the same host"
		if rtt := n.RTT(hop); rtt > 0 {
			distance = setting(int64(rtt)) + " away"
		}
		parts = append(parts, peers[hop]+" "+mark(distance, string(hop)))
	}
	return "with " + text.List(parts, "and")
}

const defaultsNote = "† marks a default that we have not confirmed."

// capacityNote explains the tables.
func (r review) capacityNote() string {
	s := r.sweep()
	tested := "“Prevents” comes from trials of " + nouns(r.screened(), "and")
	if s.Plan.WaitReplicas > 1 {
		tested += ", with WAIT 1"
	}
	wait := fmt.Sprintf("WAIT waits up to %s until the lock has reached %s.", setting(s.Plan.WaitTimeoutNS),
		units.Count(s.Plan.WaitReplicas, "replica"))
	return strings.Join(slices.Concat([]string{wait, tested + ".", s.Legend(), defaultsNote}, s.Caveats(),
		[]string{"The test ran on " + s.StartedAt.Format(time.DateOnly) + "."}), " ")
}

// screened returns the faults with which every remedy was tested, as far as they can happen to the service.
func (r review) screened() []safety.FaultClass {
	return slices.DeleteFunc(slices.Clone(assessment.ScreenedFaults), func(c safety.FaultClass) bool {
		return r.Service.DatabaseOnly && c == safety.ClassReplyLost
	})
}

// prevents says which of the harms that the plain lock has suffered in the trials a path was spared.
func (r review) prevents(path string) string {
	i := slices.IndexFunc(r.Remedies, func(remedy assessment.Remedy) bool {
		return remedy.Path == path || remedy.Path == path+providerKey
	})
	switch {
	case i < 0:
		return "not tested"
	case i == 0:
		return "(baseline)"
	}
	plain, remedy := r.Remedies[0].Safety, r.Remedies[i].Safety
	open := slices.DeleteFunc(r.screened(), func(c safety.FaultClass) bool {
		return plain.Cells[c].Tested && (remedy.Cells[c].Tested || remedy.Cells[c].NotApplicable != "")
	})
	finding := "nothing"
	for n, harm := range r.Service.Harms() {
		spared := slices.DeleteFunc(plain.With(harm), func(c safety.FaultClass) bool {
			return slices.Contains(open, c) || remedy.Cells[c].Has(harm)
		})
		if len(spared) == 0 {
			continue
		}
		finding = "a duplicate row"
		if harm == safety.ChargedTwice {
			finding = "a second charge"
		}
		if remedy.With(harm) != nil {
			finding += " in " + nouns(spared, "or") + ", but not in the other faults"
		} else if n > 0 {
			finding += ", but not a second charge"
		}
		break
	}
	if strings.HasSuffix(r.Remedies[i].Path, providerKey) {
		finding += ", if we also send an idempotency key"
	}
	switch {
	case len(open) == 0:
		return finding
	case strings.HasPrefix(finding, "nothing"):
		return "inconclusive for " + nouns(open, "and")
	}
	return finding + "; inconclusive for " + nouns(open, "and")
}
