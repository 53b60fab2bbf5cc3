package text

import (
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

const (
	checkIndent = "      "
	nameWidth   = len("crash-unreplicated  ")
)

// WriteCheck writes the results of `lockcost check`. A cause is explained where it first appears, with the
// timeline of that check. With details, every check has its timeline.
func WriteCheck(w io.Writer, r *results.CheckReport, details bool) error {
	lines := append(Wrap("lock  ", checkIndent, describeLock(r.Lock)), "")
	var explained []string
	for _, c := range r.Checks {
		columns := fmt.Sprintf("%-*s%-*s", len(checkIndent), verdictLabels[c.Verdict], nameWidth, c.Name)
		lines = append(lines, Wrap(columns, strings.Repeat(" ", len(columns)), checkHeading(c))...)
		var repeated []string
		timeline := details || c.Verdict == results.CheckInconclusive ||
			c.Verdict == results.CheckFailed && len(c.Causes) == 0
		for _, cause := range c.Causes {
			if slices.Contains(explained, cause.Name) {
				repeated = append(repeated, cause.Name)
				continue
			}
			explained = append(explained, cause.Name)
			lines = append(lines, Wrap(checkIndent, checkIndent, cause.Text+" ["+cause.Name+"]")...)
			timeline = timeline || cause.Kind != results.CauseLimit
		}
		if repeated != nil {
			lines = append(lines, Wrap(checkIndent, checkIndent, "See above: ["+strings.Join(repeated, "], [")+"]")...)
		}
		if timeline {
			lines = append(lines, timelineLines(checkIndent, c)...)
		}
	}
	lines = append(lines, "")
	for _, sentence := range checkNotes(r) {
		lines = append(lines, Wrap("", "", sentence)...)
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

func describeLock(lock *results.ServiceLock) string {
	if lock == nil {
		return "none was seen in Redis; if there is one, name it in --lock-key"
	}
	text := lock.Key
	if lock.DB != 0 {
		text += fmt.Sprintf(" in database %d", lock.DB)
	}
	if lock.LeaseNS == 0 {
		return text + ", never expires"
	}
	text += ", " + units.Lease(lock.LeaseNS)
	switch {
	case lock.Renewed == nil:
		return text
	case *lock.Renewed:
		return text + ", renewed"
	}
	return text + ", not renewed"
}

func checkHeading(c results.Check) string {
	heading := c.Summary
	switch c.Verdict {
	case results.CheckFailed:
		heading += ": " + c.Reason
	case results.CheckInconclusive:
		heading += ": inconclusive, because " + c.Reason
	case results.CheckNotTested:
		heading += ": not tested, because " + c.Reason
	}
	if c.Accepted && !passed(c) {
		heading += " (accepted)"
	}
	return heading
}

func passed(c results.Check) bool {
	return c.Verdict != results.CheckFailed && c.Verdict != results.CheckInconclusive
}

func timelineLines(indent string, c results.Check) (lines []string) {
	for _, step := range c.Timeline {
		lines = append(lines, fmt.Sprintf("%s%6.2f s  %s", indent, time.Duration(step.AtNS).Seconds(), step.Text))
	}
	return lines
}

// checkNotes returns the tally, and what a reader must know to interpret it.
func checkNotes(r *results.CheckReport) []string {
	counts := map[results.CheckVerdict]int{}
	var needless []string
	counted := false
	for _, c := range r.Checks {
		counts[c.Verdict]++
		counted = counted || c.Recorded != nil
		if c.Accepted && passed(c) {
			needless = append(needless, c.Name)
		}
	}
	var tally []string
	for _, v := range []struct {
		verdict results.CheckVerdict
		text    string
	}{
		{results.CheckFailed, "failed"}, {results.CheckInconclusive, "inconclusive"},
		{results.CheckWarning, "with a bug that did no harm"}, {results.CheckOK, "ok"},
		{results.CheckNotTested, "not tested"},
	} {
		if n := counts[v.verdict]; n > 0 {
			tally = append(tally, fmt.Sprintf("%d %s", n, v.text))
		}
	}
	notes := []string{units.Count(len(r.Checks), "check") + ": " + strings.Join(tally, ", ") + "."}
	if len(r.Checks) == 0 {
		return []string{"No check was finished."}
	}
	if !counted && counts[results.CheckNotTested] < len(r.Checks) {
		notes = append(notes, "Only payments were counted. To count the charges in the ledger too, set --charges.")
	}
	if r.Asynchronous {
		notes = append(notes, "The service pays after it has answered. If it can retry by itself after several seconds, "+
			"set --settle above that delay.")
	}
	if n := len(r.IgnoredCalls); n > 0 {
		notes = append(notes, "These calls to the provider were not counted as payments: "+
			strings.Join(r.IgnoredCalls[:min(n, 5)], ", ")+".")
	}
	if needless != nil {
		notes = append(notes, "--accept is no longer needed for "+List(needless, "and")+".")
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

// WriteJUnit writes the results of `lockcost check` as JUnit XML. An inconclusive check is an error, and an
// accepted one is skipped. If the run did not finish, aborted says why, and becomes an error too.
func WriteJUnit(w io.Writer, r *results.CheckReport, aborted error) error {
	const name = "lockcost check"
	suite := junitSuite{Name: name}
	for _, c := range r.Checks {
		var lines []string
		for _, cause := range c.Causes {
			lines = append(lines, cause.Text+" ["+cause.Name+"]")
		}
		message := &junitMessage{checkHeading(c), strings.Join(append(lines, timelineLines("", c)...), "\n")}
		test := junitCase{Name: c.Name, Class: name, Seconds: fmt.Sprintf("%.3f", time.Duration(c.DurationNS).Seconds())}
		switch {
		case c.Verdict == results.CheckNotTested || c.Accepted && !passed(c):
			test.Skipped = message
			suite.Skipped++
		case c.Verdict == results.CheckFailed:
			test.Failure = message
			suite.Failures++
		case c.Verdict == results.CheckInconclusive:
			test.Error = message
			suite.Errors++
		case c.Verdict == results.CheckWarning:
			test.Output = message.Text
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
