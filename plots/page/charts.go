package page

import (
	"fmt"

	"lockcost/plots/text"
	"lockcost/results/assessment"
)

// barChart shows today's harm by cause. The template draws it, so that it fits any width.
type barChart struct {
	Title string
	Bars  []bar
}

// bar is the bar of one cause. Twice and Unrecorded are the lengths of its two parts, in percent of the longest
// bar of all charts.
type bar struct {
	Name, Label       string
	Twice, Unrecorded float64
}

// charts returns one chart for single events and one for continuous causes, since their units differ.
func (r review) charts() []barChart {
	harmed := "Estimated number of " + r.victims() + " harmed "
	return []barChart{r.chart(harmed+"by one event", false), r.chart(harmed+"every day", true)}
}

func (r review) chart(title string, continuous bool) barChart {
	c, longest := barChart{Title: title}, 0.0
	for _, risk := range r.Today.Risks {
		if !risk.Unknown {
			longest = max(longest, risk.Orders())
		}
	}
	for _, risk := range r.Today.Risks {
		if risk.Cause.Continuous() != continuous {
			continue
		}
		b := bar{Name: r.causeName(risk.Cause), Label: r.harm(risk)}
		if risk.Orders() > 0 && !risk.Unknown {
			b.Twice, b.Unrecorded = 100*risk.Twice.Sum()/longest, 100*risk.Unrecorded.Sum()/longest
			if risk.PerYear > 0 && !continuous {
				b.Label += fmt.Sprintf(" (events a year: %g)", risk.PerYear)
			}
		}
		c.Bars = append(c.Bars, b)
	}
	return c
}

// chartTable has the content of the charts for Markdown and the terminal.
func (r review) chartTable() text.Section {
	header := []string{"cause", r.victims() + " harmed by one event, or in a day"}
	s := text.Section{Title: "The estimated harm of each cause today", Rows: [][]string{header}}
	for i, c := range r.charts() {
		for _, b := range c.Bars {
			if i > 0 && b.Twice+b.Unrecorded > 0 {
				b.Label += " a day"
			}
			s.Rows = append(s.Rows, []string{b.Name, b.Label})
		}
	}
	return s
}

// risk returns the risk of a cause, which is zero if the cause does not apply to the service.
func risk(d *assessment.Design, cause assessment.Cause) assessment.Risk {
	for _, r := range d.Risks {
		if r.Cause == cause {
			return r
		}
	}
	return assessment.Risk{}
}
