package page

import (
	"cmp"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/safety"
	"lockcost/results/units"
)

// guards describes the common guards to a reader who knows SQL.
var guards = map[string]string{
	"conditional":  "a conditional UPDATE",
	"unique":       "a unique row that is inserted after the payment",
	"marker":       "a unique row that is inserted before the payment",
	"claim":        "a pending claim before the payment",
	"token":        "a fencing token",
	"token+unique": "a fencing token and a unique key",
	"version":      "a version check",
	"row-lock":     "SELECT … FOR UPDATE",
}

// guardOf describes the guard of a design, or returns "" if it has none.
func guardOf(d assessment.Design) string {
	if d.Guard == "" || d.Guard == "none" {
		return ""
	}
	return cmp.Or(guards[d.Guard], "the check “"+d.Guard+"” in the database")
}

const storedIntent = "a stored payment intent"

// additions lists what a design has that base lacks.
func additions(c, base assessment.Design) (parts []string) {
	if c.Guard != base.Guard && guardOf(c) != "" {
		parts = append(parts, guardOf(c))
	}
	if c.ProviderKey && !base.ProviderKey {
		parts = append(parts, "an idempotency key for the payment provider")
	}
	if c.Intent && !base.Intent {
		parts = append(parts, storedIntent)
	}
	return parts
}

// victims and twice name the harm that the review counts: "customers", "charged twice".
func (r review) victims() string {
	if r.Service.DatabaseOnly {
		return "orders"
	}
	return "customers"
}

func (r review) twice() string { return r.Service.Harms()[0].Title() }

// amount formats an estimated count with two significant digits.
func amount(n float64) string { return significant(n, 2) }

func significant(n float64, digits int) string {
	rounded, _ := strconv.ParseFloat(strconv.FormatFloat(n, 'g', digits, 64), 64)
	if math.Abs(rounded) >= 1000 {
		return units.Int(int64(rounded))
	}
	return strconv.FormatFloat(rounded, 'f', -1, 64)
}

// setting formats a duration that the user has given, without further digits: 0.8 ms, 10 s.
func setting(ns int64) string {
	if d := time.Duration(ns); d >= time.Second {
		return fmt.Sprintf("%g s", d.Seconds())
	}
	return fmt.Sprintf("%g ms", float64(ns)/1e6)
}

func share(ratio float64) string { return fmt.Sprintf("%.4g %%", 100*ratio) }

func nouns(classes []safety.FaultClass, conjunction string) string {
	var all []string
	for _, class := range classes {
		all = append(all, class.Noun())
	}
	return text.List(all, conjunction)
}

// quoteLatency formats a percentile, with its bound in words.
func quoteLatency(l latency.Latency) string {
	return strings.NewReplacer("≤", "at most ", "≥", "at least ").Replace(latencytext.Latency(l))
}

// changeTo describes what to add to today's service to get a design. It advises the cheaper form of an intent.
func (r review) changeTo(c *assessment.Design) string {
	change := text.List(additions(*c, r.Today), "and")
	change = strings.Replace(change, storedIntent, "a payment intent stored with each new order", 1)
	if c.Guard != r.Today.Guard && guardOf(r.Today) != "" {
		change += ", in place of " + guardOf(r.Today)
	}
	return change
}
