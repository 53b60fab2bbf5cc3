package plots

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/internal/chart"
	"lockcost/results/resultstest"
)

const duration = `[\d.]+ [nµm]?s`

var (
	version  = regexp.MustCompile(`\b(Redis|Sentinel|MariaDB|PostgreSQL|etcd|ZooKeeper) \d+\.[^ ,]+`)
	count    = regexp.MustCompile(`[\d,]+ (CPUs|operations|dial|rounds)\b`)
	rate     = regexp.MustCompile(`[\d,]+( jobs| acquires|)/s`)
	quantity = regexp.MustCompile(`[-+−≤≥]?(` + duration + `|\d[\d.,]*)`)
	quoted   = regexp.MustCompile(`(less than |[-−≤≥])?[\d.]+ ms( \(.*?\))?`)
	// An axis tick, a value, an interval, a fitted line, or the time of an event.
	measured = regexp.MustCompile(`^([-+−≤≥±×\d., ]|[nµm]?s|k?B|/s|to|less than|–|RTT)+$` +
		`|^[a-z ]+ ` + duration + `$`)
)

// mask hides the numbers that change when a reference is measured again.
func mask(text string) string {
	if measured.MatchString(text) {
		return quantity.ReplaceAllString(text, "N")
	}
	text = rate.ReplaceAllString(text, "N$1/s") // a sweep finds its rates, and a run those of the job
	return count.ReplaceAllString(version.ReplaceAllString(text, "$1 VERSION"), "N $1")
}

// outline returns the labels of bar charts without those of the bars, which depend on what a run has resolved.
func outline(body chart.Body) (texts []string) {
	switch b := body.(type) {
	case chart.Stack:
		for _, part := range b {
			texts = slices.Concat(texts, []string{part.Title}, outline(part.Body))
		}
	case chart.Rows:
		for _, row := range b.Rows {
			answer := row.Answer + " " + row.Condition
			texts = append(texts, strings.TrimSpace(row.Name+"  "+row.Detail+"  "+row.Mark+"  "+answer))
		}
		for _, column := range b.Columns {
			texts = append(texts, strings.TrimSpace(column.Title+" "+column.Detail))
		}
	}
	return texts
}

// checkFigures checks the layout of the figures, and compares their names and distinct texts
// with a golden file.
func checkFigures(t *testing.T, name string, figures []figure) {
	t.Helper()
	var got strings.Builder
	for _, f := range figures {
		svg, err := f.SVG()
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintln(&got, f.name)
		var seen []string
		texts := checkTexts(t, f.name, svg)
		if f.Slide {
			title := strings.TrimSpace(quoted.ReplaceAllString(f.Title, "N ms") + "  " + f.Warning)
			texts = slices.Concat([]string{title}, outline(f.Body), f.Notes)
		}
		for _, text := range texts {
			text = mask(text)
			if !strings.HasPrefix(text, "P99.9") && !slices.Contains(seen, text) { // a longer run has more nines
				seen = append(seen, text)
				fmt.Fprintln(&got, "  "+text)
			}
		}
	}
	resultstest.Golden(t, name+".txt", got.String())
}
