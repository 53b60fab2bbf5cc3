package report

import (
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
)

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
		Output   string      `xml:"system-out,omitempty"`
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
func WriteJUnit(w io.Writer, r *Report, aborted error) error {
	const name = "lockcost check"
	suite := junitSuite{Name: name}
	if unlessPaid(r) != "" {
		suite.Output = "Note that " + noPayment + "."
	}
	for _, c := range r.Checks {
		findings := slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool {
			return !slices.Contains(c.Findings, f.Name)
		})
		lines := slices.Concat(findingLines(findings), []string{""}, doubtLines(c))
		message := &junitMessage{checkHeading(c), strings.TrimSpace(strings.Join(lines, "\n"))}
		test := junitCase{Name: c.Name, Class: name, Seconds: fmt.Sprintf("%.3f", time.Duration(c.DurationNS).Seconds())}
		switch {
		case (&Report{Findings: findings}).Failures() != nil:
			test.Failure = message
			suite.Failures++
		case slices.Contains(r.Doubts(), c.Name):
			test.Error = message
			suite.Errors++
		case c.Verdict == Warning:
			test.Output = message.Text
		case c.Verdict != OK:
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
