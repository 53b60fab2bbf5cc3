package text

import (
	"fmt"
	"io"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/units"
)

// WriteClaims writes the verdict on each claim, and the reason, for a terminal.
func WriteClaims(w io.Writer, c *results.Claims) error { return Write(w, claims(c)) }

// WriteClaimsPage writes the same as Markdown.
func WriteClaimsPage(w io.Writer, c *results.Claims) error { return Markdown(w, claims(c)) }

func claims(c *results.Claims) []Section {
	first := Section{
		Title: "Claims about Redis locks, tested",
		Rows:  [][]string{{"claim", "verdict"}},
		Lead: []string{
			fmt.Sprintf("%s: %s (%s).", c.StartedAt.UTC().Format(timeLayout), units.Count(len(c.Claims), "claim"),
				c.VerdictCounts()),
		},
	}
	if e := c.Environment; e.OS != "" { // empty if no server started
		first.Lead = append(first.Lead, fmt.Sprintf("%s, %s, %s/%s; %s.",
			e.CPU, units.Count(e.CPUs, "CPU"), e.OS, e.Arch, strings.Join(results.Versions(e.Servers), ", ")))
	}
	if c.Interrupted {
		first.Lead = append(first.Lead, "INTERRUPTED: partial results.")
	}
	sections := []Section{first}
	for _, claim := range c.Claims {
		sections[0].Rows = append(sections[0].Rows, []string{claim.ID, string(claim.Verdict)})
		s := Section{Title: claim.ID, Lead: []string{"“" + claim.Statement + "”", fmt.Sprintf("%s: %s.",
			strings.ToUpper(string(claim.Verdict)), claim.Reason)}}
		if claim.Measured != "" {
			s.Notes = append(s.Notes, "Measured: "+claim.Measured)
		}
		on := "none"
		if len(claim.Servers) > 0 {
			on = strings.Join(claim.Servers, ", ")
		}
		on += fmt.Sprintf("; took %v", time.Duration(claim.DurationNS).Round(100*time.Millisecond))
		if len(claim.Evidence) > 0 {
			on += "; saved in " + strings.Join(claim.Evidence, ", ")
		}
		s.Notes = append(s.Notes, fmt.Sprintf("Method: %s (%s)", claim.Method, claim.Source), "Servers: "+on+".")
		sections = append(sections, s)
	}
	return sections
}
