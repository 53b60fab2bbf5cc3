package text

import (
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/units"
)

var verdictLabels = map[results.CheckVerdict]string{
	results.CheckOK:           "ok",
	results.CheckWarning:      "warn",
	results.CheckFailed:       "FAIL",
	results.CheckInconclusive: "????",
	results.CheckNotTested:    "skip",
}

const checkIndent = "      "

// WriteCheck writes the results of `lockcost check`: a line for each fault, and then the findings. A cause is explained
// where it first appears, with the schedule of that finding. With details, every finding has its schedule.
func WriteCheck(w io.Writer, r *results.CheckReport, details bool) error {
	lines := Wrap("", "", describeSteps(r.Steps)+" "+describeLock(r.Lock))
	for i, step := range r.Steps {
		if details {
			lines = append(lines, fmt.Sprintf("%4d  %.*s", i+1, width-len(checkIndent), step.Text))
		}
	}
	lines = append(lines, "")
	for _, c := range r.Checks {
		columns := fmt.Sprintf("%-6s%-20s", verdictLabels[c.Verdict], c.Name)
		lines = append(lines, Wrap(columns, strings.Repeat(" ", len(columns)), checkHeading(c))...)
	}
	lines = slices.Concat(lines, findingLines(r.Findings, details), doubtLines(r.Checks, details), []string{""})
	for _, sentence := range checkNotes(r) {
		lines = append(lines, Wrap("", "", sentence)...)
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

func describeSteps(steps []results.ServiceStep) string {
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
	return fmt.Sprintf("The request has %s: %s.", units.Count(len(steps), "step"), List(parts, "and"))
}

func describeLock(lock *results.ServiceLock) string {
	if lock == nil {
		return "It takes no lock in Redis."
	}
	text := "Its lock is " + lock.Key
	if lock.DB != 0 {
		text += fmt.Sprintf(" in database %d", lock.DB)
	}
	if lock.LeaseNS == 0 {
		return text + ", without a lease."
	}
	return text + ", with a lease of " + units.Lease(lock.LeaseNS) + "."
}

func checkHeading(c results.Check) string {
	if c.Verdict == results.CheckNotTested {
		return "not tested, because " + c.Reason
	}
	var parts []string
	for _, count := range []struct {
		n    int
		text string
	}{{c.Failed, "failed"}, {c.Inconclusive, "inconclusive"}, {c.NotReached, "not reached"}} {
		if count.n > 0 {
			parts = append(parts, fmt.Sprintf("%d of %d %s", count.n, c.Schedules, count.text))
		}
	}
	if parts == nil {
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

func findingHeading(f results.Finding) string {
	return f.Name + accepted(f.Accepted) + ": " + cmp.Or(f.Reason, "a bug that has done no harm")
}

func findingLines(findings []results.Finding, details bool) (lines []string) {
	var explained []string
	for _, f := range findings {
		lines = slices.Concat(lines, []string{""}, Wrap(verdictLabels[f.Verdict]+"  ", checkIndent, findingHeading(f)))
		var repeated []string
		timeline := !slices.Contains(explained, f.Causes[0].Name) && !f.Accepted
		for i, cause := range f.Causes {
			if slices.Contains(explained, cause.Name) {
				repeated = append(repeated, cause.Name)
				continue
			}
			explained = append(explained, cause.Name)
			text := cause.Text
			if i > 0 {
				text += " [" + cause.Name + "]"
			}
			lines = append(lines, Wrap(checkIndent, checkIndent, text)...)
		}
		if repeated != nil {
			lines = append(lines, Wrap(checkIndent, checkIndent, "See "+List(repeated, "and")+" above.")...)
		}
		if timeline || details {
			lines = append(lines, timelineLines(checkIndent, f.Timeline)...)
		}
	}
	return lines
}

// doubtLines says why schedules were inconclusive. Each reason appears once.
func doubtLines(checks []results.Check, details bool) (lines []string) {
	var reasons []string
	for _, c := range checks {
		if c.Inconclusive == 0 || slices.Contains(reasons, c.Reason) && !details {
			continue
		}
		reasons = append(reasons, c.Reason)
		heading := Wrap(verdictLabels[results.CheckInconclusive]+"  ", checkIndent, doubtHeading(c))
		lines = slices.Concat(lines, []string{""}, heading, timelineLines(checkIndent, c.Timeline))
	}
	return lines
}

func doubtHeading(c results.Check) string {
	return c.Name + " is inconclusive, because " + cmp.Or(c.Reason, "not all of its schedules were reached") + "."
}

// timelineLines indents the steps of B, so that the eye finds each switch between the instances.
func timelineLines(indent string, steps []results.CheckStep) (lines []string) {
	for _, step := range steps {
		prefix := map[string]string{"A": "A  ", "B": "    B  ", "": "-- "}[step.Instance]
		lines = append(lines, indent+"  "+prefix+step.Text)
	}
	return lines
}

// checkNotes returns the tally, and what a reader must know to interpret it.
func checkNotes(r *results.CheckReport) (notes []string) {
	var played, failed, doubts, notReached int
	for _, c := range r.Checks {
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
	notes = []string{tally + ". Each had at most two requests at a time and one fault."}
	if notReached > 0 {
		notes = append(notes, "The search ended with "+units.Count(notReached, "schedule")+
			" left. If its time ran out, raise --budget.")
	}
	if failures := r.Failures(); failures != nil {
		notes = append(notes, "To replay a finding, pass its name: --only "+failures[0])
	}
	if !r.StateCompared {
		notes = append(notes, "Only the payments were compared. To compare your own records too, set --state.")
	}
	if r.UncountedCalls != nil {
		notes = append(notes, "No payment was counted. If "+List(r.UncountedCalls, "or")+" moves money, set --payment-path.")
	}
	if r.RefusedHosts != nil {
		notes = append(notes, "The service's calls to "+List(r.RefusedHosts, "and")+" were refused. If they matter, give "+
			"a --stub for each host.")
	}
	if r.UnusedAccepts != nil {
		notes = append(notes, "--accept has no effect for "+List(r.UnusedAccepts, "and")+".")
	}
	return notes
}

// The elements of JUnit's XML format that CI servers have in common.
type (
	junitSuite struct {
		XMLName  xml.Name    `xml:"testsuite"`
		Name     string      `xml:"name,attr"`
		Tests    int         `xml:"tests,attr"`
		Failures int         `xml:"failures,attr"`
		Errors   int         `xml:"errors,attr"`
		Skipped  int         `xml:"skipped,attr"`
		Cases    []junitCase `xml:"testcase"`
	}
	junitCase struct {
		Name    string        `xml:"name,attr"`
		Class   string        `xml:"classname,attr"`
		Seconds string        `xml:"time,attr"`
		Failure *junitMessage `xml:"failure"`
		Error   *junitMessage `xml:"error"`
		Skipped *junitMessage `xml:"skipped"`
		Output  string        `xml:"system-out,omitempty"`
	}
	junitMessage struct {
		Message string `xml:"message,attr"`
		Text    string `xml:",chardata"`
	}
)

// WriteJUnit writes the results of `lockcost check` as JUnit XML, with a test case for each fault. An inconclusive one
// is an error, and one whose failures are all accepted is skipped. If the run did not finish, aborted says why, and
// becomes an error too.
func WriteJUnit(w io.Writer, r *results.CheckReport, aborted error) error {
	const name = "lockcost check"
	suite := junitSuite{Name: name}
	for _, c := range r.Checks {
		findings := slices.DeleteFunc(slices.Clone(r.Findings), func(f results.Finding) bool {
			return !slices.Contains(c.Findings, f.Name)
		})
		lines := append(findingLines(findings, true), doubtLines([]results.Check{c}, true)...)
		message := &junitMessage{checkHeading(c), strings.TrimSpace(strings.Join(lines, "\n"))}
		test := junitCase{Name: c.Name, Class: name, Seconds: fmt.Sprintf("%.3f", time.Duration(c.DurationNS).Seconds())}
		switch {
		case (&results.CheckReport{Findings: findings}).Failures() != nil:
			test.Failure = message
			suite.Failures++
		case slices.Contains(r.Doubts(), c.Name):
			test.Error = message
			suite.Errors++
		case c.Verdict == results.CheckWarning:
			test.Output = message.Text
		case c.Verdict != results.CheckOK:
			test.Skipped = message
			suite.Skipped++
		}
		suite.Cases = append(suite.Cases, test)
	}
	if aborted != nil {
		suite.Cases = append(suite.Cases, junitCase{
			Name: "run", Class: name, Seconds: "0", Error: &junitMessage{Message: aborted.Error()},
		})
		suite.Errors++
	}
	suite.Tests = len(suite.Cases)
	data, err := xml.MarshalIndent(suite, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, data)
	return err
}
