package plots

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockcost/results/resultstest"
)

const duration = `[\d.]+ [nµm]?s`

var (
	version  = regexp.MustCompile(`\b(Redis|Sentinel|MariaDB|PostgreSQL|etcd|ZooKeeper) \d+\.[^ ,]+`)
	count    = regexp.MustCompile(`[\d,]+ (CPUs|operations|dial)\b`)
	rate     = regexp.MustCompile(`^[\d,]+ (jobs|acquires)/s`)
	quantity = regexp.MustCompile(`[-+−≤≥]?(` + duration + `|\d[\d.,]*)`)
	// An axis tick, a value, an interval, a fitted line, or the time of an event.
	measured = regexp.MustCompile(`^([-+−≤≥±×\d., ]|[nµm]?s|k?B|/s|to|less than|–|RTT|\(unconfirmed\))+$` +
		`|^[a-z ]+ ` + duration + `$`)
)

// mask hides the numbers that change when a reference is measured again.
func mask(text string, sweep bool) string {
	if measured.MatchString(text) {
		return quantity.ReplaceAllString(text, "N")
	}
	if sweep { // a sweep finds its rates
		text = rate.ReplaceAllString(text, "N $1/s")
	}
	return count.ReplaceAllString(version.ReplaceAllString(text, "$1 VERSION"), "N $1")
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
		for _, text := range checkTexts(t, f.name, svg) {
			text = mask(text, strings.HasPrefix(name, "sweep"))
			if !slices.Contains(seen, text) {
				seen = append(seen, text)
				fmt.Fprintln(&got, "  "+text)
			}
		}
	}
	resultstest.Golden(t, name+".txt", got.String())
}
