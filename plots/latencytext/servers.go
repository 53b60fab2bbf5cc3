package latencytext

import (
	"fmt"
	"strings"
	"time"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/units"
)

// commitWait says for a header whether the commits of the user's ledger wait for a replica. It returns "" if that is
// unknown.
func commitWait(e results.Environment) string {
	for _, r := range e.Reports {
		switch {
		case len(r.CommitWait) == 0:
		case !r.CommitWait.Contains(results.CommitWaitOn):
			return "not waiting for a replica"
		case len(r.CommitWait) == 1:
			return "waiting for a replica"
		default:
			return "at times waiting for a replica"
		}
	}
	return ""
}

// serverNotes returns a sentence for each thing that the user's servers have reported and that may explain a result.
func serverNotes(e results.Environment) []string {
	notes := []string{delayNote(e.Reports), nagleNote(e.Reports), forkNote(e.Reports)}
	for _, r := range e.Reports {
		name := serverName(r)
		notes = append(notes,
			changeNote("The setting repl-disable-tcp-nodelay of "+name, r.DelaysReplication, yesOrNo),
			changeNote("The number of replicas of "+name, r.Replicas, func(n int) string { return units.Int(int64(n)) }),
			commitWaitNote(r.CommitWait))
		if r.Resyncs > 0 && len(r.Replicas) <= 1 {
			notes = append(notes, fmt.Sprintf("A replica reconnected to %s %s during the run.", name, howOften(r.Resyncs)))
		}
	}
	return text.NonEmpty(notes)
}

func delayNote(reports results.ServerReports) string {
	var servers []string
	for _, r := range reports {
		if r.DelaysReplication.Contains(true) {
			servers = append(servers, serverName(r))
		}
	}
	if servers == nil {
		return ""
	}
	return text.List(servers, "and") + " had repl-disable-tcp-nodelay yes, which can delay each WAIT by up to 40 ms. " +
		"A change applies to a replica from its next full sync."
}

// nagleNote names Nagle's algorithm as a possible cause of a slow WAIT, once for all shards, or returns "".
func nagleNote(reports results.ServerReports) string {
	const effect = "Nagle's algorithm may have delayed WAIT by a few round trips, or by 40 ms if little else writes. "
	for _, r := range reports {
		switch r.Nagle {
		case results.NagleInVersion:
			return effect + "Since Valkey 8.1, a replica does not set TCP_NODELAY on its link."
		case results.NagleAfterResync:
			return effect + "Redis has served a partial resynchronization, after which a replica lacks TCP_NODELAY until " +
				"its next full one. Redis 8.12 has fixed that."
		}
	}
	return ""
}

// minFork is the shortest fork that is mentioned. A shorter one is lost among the other pauses of any machine.
const minFork = time.Millisecond

func forkNote(reports results.ServerReports) string {
	var servers []string
	var forks int
	var longest int64
	for _, r := range reports {
		if r.ForkMaxNS >= int64(minFork) {
			servers, forks, longest = append(servers, serverName(r)), forks+r.Forks, max(longest, r.ForkMaxNS)
		}
	}
	if servers == nil {
		return ""
	}
	took := units.Duration(longest)
	if forks > 1 {
		took = "as long as " + took
	}
	return fmt.Sprintf("%s forked %s during the run, to save or to sync a replica, and answered nobody for %s.",
		text.List(servers, "and"), howOften(forks), took)
}

func commitWaitNote(h results.History[results.CommitWait]) string {
	note := changeNote("The ledger's commits", h, func(w results.CommitWait) string {
		if w == results.CommitWaitOn {
			return "waiting for a replica"
		}
		return "not waiting"
	})
	if h.Contains(results.CommitWaitSuspended) {
		return text.JoinNonEmpty(" ", note,
			"Semi-synchronous replication was on, but the ledger had stopped waiting because no replica answered.")
	}
	return note
}

// changeNote lists the values of a history, or returns "" if they all have the same words.
func changeNote[T comparable](subject string, h results.History[T], words func(T) string) string {
	const maxListed = 3
	var said results.History[string]
	for _, r := range h {
		said.Add(r.At, words(r.Value))
	}
	if len(said) < 2 {
		return ""
	}
	var changes []string
	for _, r := range said[1:] {
		changes = append(changes, fmt.Sprintf("to %s by %s UTC", r.Value, r.At.UTC().Format(time.TimeOnly)))
	}
	if more := len(changes) - maxListed; more > 0 {
		changes = append(changes[:maxListed], howOften(more)+" more")
	}
	return fmt.Sprintf("%s changed from %s %s.", subject, said[0].Value, strings.Join(changes, ", then "))
}

func serverName(r results.ServerReport) string {
	switch results.Role(r.Server) {
	case results.RoleLedger:
		return "the ledger"
	case results.RolePrimary:
		return "Redis"
	default:
		return "Redis " + r.Server
	}
}

func yesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

func howOften(n int) string {
	if n == 1 {
		return "once"
	}
	return units.Count(n, "time")
}
