package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"

	"lockcost/plots/text"
	"lockcost/results/units"
)

var verdictLabels = map[Verdict]string{
	OK:           "ok",
	Warning:      "warn",
	Failed:       "FAIL",
	Inconclusive: "????",
	NotTested:    "skip",
}

const checkIndent = "      "

// WriteText writes the results of `lockcost check`: the serial run, the result of each fault, and the changes that are
// needed. With details, it adds the steps, what was inferred, and each finding with its schedule.
func WriteText(w io.Writer, r *Report, details bool) error {
	lines := text.Wrap("", "", describeSteps(r.Steps)+" "+describeLock(r.Lock))
	if details {
		lines = append(lines, detailLines(r)...)
	}
	lines = append(lines, serialHeading)
	for _, row := range serialRows(r, details) {
		lines = append(lines, labeled(checkIndent+row[0], 26, row[1])...)
	}
	lines = slices.Concat(lines, []string{""}, faultLines(r.Checks, details), changeLines(r))
	if details {
		lines = append(lines, findingLines(r.Findings)...)
	} else {
		for _, f := range warnings(r) {
			lines = slices.Concat(lines, []string{""}, labeled("warn", len(checkIndent), f.Name+": "+f.Causes[0].Text))
		}
	}
	for _, c := range distinctDoubts(r.Checks) {
		lines = slices.Concat(lines, []string{""}, doubtLines(c))
	}
	lines = slices.Concat(lines, []string{""}, text.Wrap("", "", strings.Join(checkNotes(r), " ")))
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

// labeled wraps a text beside a label that takes some columns.
func labeled(label string, columns int, words string) []string {
	return text.Wrap(fmt.Sprintf("%-*s", columns, label), strings.Repeat(" ", columns), words)
}

// faultLines has a line for each fault with details, and otherwise one for each result.
func faultLines(checks []Check, details bool) (lines []string) {
	if details {
		for _, c := range checks {
			lines = append(lines, labeled(fmt.Sprintf("%-6s%s", verdictLabels[c.Verdict], c.Name), 26, checkHeading(c))...)
		}
		return lines
	}
	for _, verdict := range []Verdict{
		OK, Warning, NotTested, Inconclusive,
	} {
		var names []string
		for _, c := range checks {
			if c.Verdict == verdict {
				names = append(names, c.Name+accepted(c.Accepted))
			}
		}
		if verdict == NotTested && names != nil {
			names[len(names)-1] += " (--details says why)"
		}
		if names != nil {
			lines = append(lines, labeled(verdictLabels[verdict], len(checkIndent), strings.Join(names, ", "))...)
		}
	}
	return lines
}

// checkVerdict sums up a report in one sentence.
func checkVerdict(r *Report) string {
	needed := slices.DeleteFunc(slices.Clone(r.Changes), func(c Change) bool { return c.Accepted })
	switch {
	case len(needed) == 1:
		return "1 change is needed."
	case len(needed) > 1:
		return fmt.Sprintf("%d changes are needed.", len(needed))
	case r.Doubts() != nil:
		return "The result is inconclusive."
	case len(r.Changes) > 0:
		return "Only accepted failures were found" + unlessPaid(r) + "."
	}
	return "No harm was found" + unlessPaid(r) + "."
}

const noPayment = "no payment was seen during a request"

// unlessPaid returns the clause that limits a good result if it says nothing about payments, and otherwise "".
func unlessPaid(r *Report) string {
	if r.NoPayment && r.Failures() == nil {
		return ", but " + noPayment
	}
	return ""
}

func changeLines(r *Report) (lines []string) {
	if len(r.Changes) > 0 {
		lines = labeled(verdictLabels[Failed], len(checkIndent), checkVerdict(r))
	}
	for i, c := range r.Changes {
		lines = slices.Concat(lines, []string{""}, labeled(fmt.Sprintf("%4d.", i+1), len(checkIndent), changeHeading(c)),
			text.Wrap(checkIndent, checkIndent, c.Advice), text.Wrap(checkIndent, checkIndent, occurrence(c)))
		if !c.Accepted {
			lines = append(lines, timelineLines(checkIndent, abridge(c.shown().Timeline))...)
		}
		lines = append(lines, text.Wrap(checkIndent, checkIndent,
			"For --only and accept: "+strings.Join(c.Findings, ", "))...)
	}
	return lines
}

func changeHeading(c Change) string {
	harm := c.shown().Harm
	return strings.ToUpper(harm[:1]) + harm[1:] + accepted(c.Accepted) + "."
}

// occurrence says when the failures of a change happen, and which mistakes have led to them.
func occurrence(c Change) string {
	faults := text.List(c.Faults, "or") + "."
	subject := "It"
	if c.Worst != nil { // not all of the faults need to do that much harm
		subject = "This harm was seen in " + c.Worst.Fault + ". The simplest failure does less: " + c.Harm + ". A failure"
	}
	sentence := subject + " happens only after a fault: " + faults
	if c.WithoutFault != nil {
		sentence = subject + " needs no fault (" + strings.Join(c.WithoutFault, ", ") + "), so it can happen today."
		if c.Faults != nil {
			sentence += " It also happens after " + faults
		}
	}
	return strings.Join(append([]string{sentence}, c.Mistakes...), " ")
}

func warnings(r *Report) []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool {
		return f.Verdict == Failed
	})
}

// abridge leaves out the middle of a long schedule.
func abridge(steps []Line) []Line {
	const head, tail = 30, 15
	if len(steps) <= head+tail+5 {
		return steps
	}
	gap := Line{Text: fmt.Sprintf("%d more lines are left out here", len(steps)-head-tail)}
	return slices.Concat(steps[:head], []Line{gap}, steps[len(steps)-tail:])
}

// detailLines lists the steps at which faults were tried, and what was inferred about the service.
func detailLines(r *Report) (lines []string) {
	for i, step := range r.Steps {
		if !step.Omitted {
			lines = append(lines, fmt.Sprintf("%4d  %.*s", i+1, text.Width-len(checkIndent), step.Text))
		}
	}
	if r.Inferred != nil {
		lines = append(lines, "This was inferred from a few runs:")
	}
	for _, sentence := range r.Inferred {
		lines = append(lines, text.Wrap("   -  ", checkIndent, sentence)...)
	}
	return lines
}

const serialHeading = "Each schedule is compared with this serial run, so make sure that it is right."

// serialRows returns a label and an outcome for each stage of the serial run. Without details, it shortens long states.
func serialRows(r *Report, details bool) (rows [][2]string) {
	for i, s := range r.Serial {
		label, parts := "create", []string{}
		if i > 0 {
			label = s.Request
			if s.Request == r.Serial[i-1].Request {
				label += " again"
			}
			parts = append(parts, describeAnswer(s))
		}
		if state := printable(s.State); r.StateCompared && details {
			parts = append(parts, "state "+cmp.Or(state, "empty"))
		} else if r.StateCompared {
			parts = append(parts, "state "+cmp.Or(units.Shorten(state, 2*text.Width), "empty"))
		}
		if s.Paid != 0 {
			parts = append(parts, fmt.Sprintf("paid %d", s.Paid))
		}
		if s.Held != 0 {
			parts = append(parts, fmt.Sprintf("held %d", s.Held))
		}
		if len(parts) > 0 {
			rows = append(rows, [2]string{label, strings.Join(parts, ", ")})
		}
	}
	return rows
}

func describeAnswer(s SerialOutcome) string {
	answer := "refused"
	if s.Done {
		answer = "done"
	}
	if s.Output != "" {
		answer += " (" + units.Shorten(s.Output, 50) + ")"
	}
	return answer
}

// printable puts a state on one line, without the control characters with which it could steer a terminal.
func printable(state string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, strings.ReplaceAll(state, "\n", "; "))
}

func describeSteps(steps []Step) string {
	counts := map[string]int{}
	for _, step := range steps {
		counts[step.Server]++
	}
	var parts []string
	for _, server := range []string{"Redis", "the database", "the provider"} {
		if n := counts[strings.ToLower(strings.TrimPrefix(server, "the "))]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d to %s", n, server))
		}
	}
	return fmt.Sprintf("The request has %s: %s.", units.Count(len(steps), "step"), text.List(parts, "and"))
}

func describeLock(lock *Lock) string {
	if lock == nil {
		return "It takes no lock in Redis."
	}
	words := "Its lock is " + lock.Key
	if lock.DB != 0 {
		words += fmt.Sprintf(" in database %d", lock.DB)
	}
	if lock.LeaseNS == 0 {
		return words + ", without a lease."
	}
	return words + ", with a lease of " + units.Lease(lock.LeaseNS) + "."
}

func checkHeading(c Check) string {
	if c.Verdict == NotTested {
		return "not tested, because " + c.Reason
	}
	var parts []string
	for _, count := range []struct {
		n     int
		words string
	}{{c.Failed, "failed"}, {c.Inconclusive, "inconclusive"}, {c.NotReached, "not reached"}} {
		if count.n > 0 {
			parts = append(parts, fmt.Sprintf("%d of %d %s", count.n, c.Schedules, count.words))
		}
	}
	if parts == nil && c.Name == BurstCheck {
		parts = []string{units.Count(c.Schedules, "burst")}
	} else if parts == nil {
		parts = []string{units.Count(c.Schedules, "schedule")}
	}
	return c.Summary + ": " + strings.Join(parts, ", ") + accepted(c.Accepted)
}

func accepted(is bool) string {
	if is {
		return " (accepted)"
	}
	return ""
}

func findingHeading(f Finding) string {
	return f.Name + accepted(f.Accepted) + ": " + cmp.Or(f.Reason, "a bug that has done no harm")
}

// findingLines shows each finding with all its causes, and with its schedule.
func findingLines(findings []Finding) (lines []string) {
	for _, f := range findings {
		lines = slices.Concat(lines, []string{""}, labeled(verdictLabels[f.Verdict], len(checkIndent), findingHeading(f)))
		for i, cause := range f.Causes {
			if i > 0 {
				cause.Text += " [" + cause.Name + "]"
			}
			lines = append(lines, text.Wrap(checkIndent, checkIndent, cause.Text)...)
		}
		lines = append(lines, timelineLines(checkIndent, f.Timeline)...)
	}
	return lines
}

// distinctDoubts returns the first check with each reason for an inconclusive schedule, under the names of all that
// have this reason.
func distinctDoubts(checks []Check) (distinct []Check) {
	for _, c := range checks {
		switch i := slices.IndexFunc(distinct, func(d Check) bool { return d.Reason == c.Reason }); {
		case c.Inconclusive == 0:
		case i < 0:
			distinct = append(distinct, c)
		default:
			distinct[i].Name += ", " + c.Name
		}
	}
	return distinct
}

func doubtLines(c Check) []string {
	if c.Inconclusive == 0 {
		return nil
	}
	heading := labeled(verdictLabels[Inconclusive], len(checkIndent), doubtHeading(c))
	return append(heading, timelineLines(checkIndent, abridge(c.Timeline))...)
}

func doubtHeading(c Check) string {
	reason := cmp.Or(c.Reason, "not all of its schedules were reached")
	return "There is no result for " + c.Name + ", because " + reason + "."
}

// timelineLines indents the steps of B, so that the eye finds each switch between the instances.
func timelineLines(indent string, steps []Line) (lines []string) {
	for _, step := range steps {
		prefix := map[string]string{"A": "A  ", "B": "    B  ", "": "-- "}[step.Instance]
		lines = append(lines, indent+"  "+prefix+step.Text)
	}
	return lines
}

// checkNotes returns the tally, and what a reader must know to interpret it.
func checkNotes(r *Report) (notes []string) {
	var played, failed, doubts, notReached int
	for _, c := range r.Checks {
		if c.Name == BurstCheck {
			continue
		}
		played, failed = played+c.Schedules-c.NotReached, failed+c.Failed
		doubts, notReached = doubts+c.Inconclusive, notReached+c.NotReached
	}
	tally := fmt.Sprintf("%d of %s ended as a serial run does", played-failed-doubts, units.Count(played, "schedule"))
	if failed > 0 {
		tally += fmt.Sprintf(", %d failed", failed)
	}
	if doubts > 0 {
		tally += fmt.Sprintf(", %d gave no result", doubts)
	}
	notes = []string{tally + unlessPaid(r) + ". Each had at most two requests at a time and one fault."}
	omitted := slices.DeleteFunc(slices.Clone(r.Steps), func(s Step) bool { return !s.Omitted })
	if len(omitted) > 0 {
		notes = append(notes, fmt.Sprintf("Of a step that is repeated many times, only the first and the last were tried. "+
			"That leaves out %s, such as \"%s\".", units.Count(len(omitted), "step"), units.Shorten(omitted[0].Text, 50)))
	}
	if notReached > 0 {
		notes = append(notes, "The search ended with "+units.Count(notReached, "schedule")+
			" left. If its time ran out, raise --budget, or let the service recover sooner and lower --recovery.")
	}
	if !r.StateCompared {
		notes = append(notes, "Only the payments were compared. To compare your own records too, set --state.")
	}
	if r.UncountedCalls != nil {
		notes = append(notes, "No payment was counted. If "+text.List(r.UncountedCalls, "or")+
			" moves money, set --payment-path.")
	}
	if r.RefusedHosts != nil {
		notes = append(notes, "The service's calls to "+text.List(r.RefusedHosts, "and")+" were refused. "+
			"If they matter, give a --stub for each host.")
	}
	if r.LocalPorts != nil {
		notes = append(notes, localPortsNote(r.LocalPorts))
	}
	if r.Restarts != nil {
		notes = append(notes, "lockcost restarted an instance "+units.Count(len(r.Restarts), "time")+
			", as a supervisor would, because "+r.Restarts[0]+".")
	}
	if r.UnusedAccepts != nil {
		notes = append(notes, "--accept has no effect for "+text.List(r.UnusedAccepts, "and")+".")
	}
	return notes
}

func localPortsNote(ports []int) string {
	var names []string
	for _, port := range ports {
		names = append(names, fmt.Sprintf("port %d", port))
	}
	return "The service was also connected to " + text.List(names, "and") + " on this machine. lockcost saw no step " +
		"and tried no fault there, and the search may have changed data there."
}
